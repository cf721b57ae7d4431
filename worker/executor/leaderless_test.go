package executor

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// runUnmanaged starts a task, and then loses the session.
func runUnmanaged(t *testing.T, a assignment.Task) *harness {
	t.Helper()
	fake := enginetest.NewFake()
	fake.Publish("probe")
	h := newHarness(t, fake)
	h.x.Set(set(a), true)
	h.after(time.Second)
	h.x.SetManaged(false)
	return h
}

func (h *harness) killMain() string {
	h.t.Helper()
	id := h.container("").ID
	h.fake.Kill(id, 137, false)
	return id
}

func withPolicy(a assignment.Task, p swarm.RestartPolicy) assignment.Task {
	a.Spec.Task.RestartPolicy = &p
	return a
}

func TestTaskRestartsWithoutAManager(t *testing.T) {
	for name, a := range map[string]assignment.Task{
		"one container": aTask("t1", taskstate.Running, "serve"),
		"several":       podTask(taskstate.Running, []runspec.Container{further("init", "exit", "0")}, []runspec.Container{further("side", "serve")}),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := runUnmanaged(t, a)
				count := len(h.containers())
				pulls := h.fake.Calls("Pull")
				killed := h.killMain()
				h.after(leaderlessAfter - time.Second)
				h.want("t1", taskstate.Failed, "task: non-zero exit (137)")
				h.after(2 * time.Second)
				got, main := h.last("t1"), h.container("")
				if !got.Available() || main.State != engine.Running || main.ID == killed || got.ContainerID != main.ID {
					t.Fatalf("status %+v, container %+v", got, main)
				}
				if got.History().Count != 1 || len(h.containers()) != count || h.fake.Calls("Pull") != pulls {
					t.Errorf("history %+v, %d containers, %d pulls", got.History(), len(h.containers()), h.fake.Calls("Pull")-pulls)
				}

				// A manager that has stored the end does not end it again, until it stops the task.
				h.x.SetManaged(true)
				a.Status = taskstate.Status{State: taskstate.Failed, ContainerID: killed}
				h.x.Set(set(a), true)
				h.after(time.Minute)
				h.wantStates(map[string]engine.State{"": engine.Running})
				h.x.Set(set(desired(a, taskstate.Shutdown)), true)
				h.after(time.Minute)
				h.wantStates(map[string]engine.State{"": engine.Exited})
			})
		})
	}
}

func TestManagerThatReturnsInTimeDecides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := runUnmanaged(t, aTask("t1", taskstate.Running, "serve"))
		h.killMain()
		h.after(leaderlessAfter - time.Second)
		h.x.SetManaged(true)
		h.after(time.Hour)
		h.want("t1", taskstate.Failed, "task: non-zero exit (137)")
	})
}

func TestLocalRestartsKeepTheLimitAcrossDaemons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := withPolicy(aTask("t1", taskstate.Running, "serve"), swarm.RestartPolicy{MaxAttempts: new(uint64(3))})
		a.Restarts.Count = 1
		h := runUnmanaged(t, a)
		for _, want := range []engine.State{engine.Running, engine.Running, engine.Exited} {
			h.halt()
			h.killMain()
			a.Status = h.last("t1")
			h.boot()
			h.x.Set(set(a), false)
			h.x.SetManaged(false)
			h.after(time.Hour)
			h.wantStates(map[string]engine.State{"": want})
		}
		if got := h.last("t1"); got.State != taskstate.Failed || got.History().Count != 3 {
			t.Errorf("status %+v", got)
		}
	})
}

func TestDependentTaskStartsLaterAfterAReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := aTask("t1", taskstate.Running, "serve")
		a.Dependent = true
		h := runUnmanaged(t, a)
		h.halt()
		h.killMain()
		a.Status = h.last("t1")
		h.boot()
		h.x.Set(set(a), false)
		h.x.SetManaged(false)
		h.after(dependentAfter - time.Second)
		h.wantStates(map[string]engine.State{"": engine.Exited})
		h.after(2 * time.Second)
		h.wantStates(map[string]engine.State{"": engine.Running})
	})
}

func TestLocalCrashLoopSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := runUnmanaged(t, withPolicy(aTask("t1", taskstate.Running, "exit", "1"), swarm.RestartPolicy{Delay: new(time.Duration(0))}))
		h.after(10 * time.Minute)
		if starts := h.fake.Calls("Start"); starts < 5 || starts > 15 {
			t.Errorf("%d starts in ten minutes", starts)
		}
	})
}

func TestRestartBlocker(t *testing.T) {
	mounted := func(m mount.Mount, volumes ...assignment.Volume) func(*assignment.Task) {
		return func(a *assignment.Task) {
			a.Spec.Task.ContainerSpec.Mounts = []mount.Mount{m}
			a.Volumes = volumes
		}
	}
	on := func(driver volumespec.Driver) assignment.Volume {
		return assignment.Volume{Source: "data", Location: volumespec.Location{Storage: volumespec.Storage{Driver: driver}}}
	}
	data := mount.Mount{Type: mount.TypeVolume, Source: "data"}
	leased := on(volumespec.Directory)
	leased.Leased = true
	external := on(volumespec.Docker)
	external.Location.External = true
	onLAN := func(address string) func(*assignment.Task) {
		return func(a *assignment.Task) {
			lan := &assignment.LocalNetwork{ConfigFrom: "config"}
			a.Networks = []assignment.TaskNetwork{{Local: lan, Addrs: []netip.Prefix{netip.MustParsePrefix(address)}}}
		}
	}
	const shared = "another node may be writing"
	for name, c := range map[string]struct {
		change func(*assignment.Task)
		want   string
	}{
		"local volume":     {mounted(data, on(volumespec.Docker)), ""},
		"anonymous volume": {mounted(mount.Mount{Type: mount.TypeVolume}), ""},
		"read-only share":  {mounted(mount.Mount{Type: mount.TypeVolume, Source: "data", ReadOnly: true}, on(volumespec.NFS)), ""},
		"node's own range": {onLAN("192.0.2.64/24"), ""},
		"static address":   {onLAN("192.0.2.64/32"), "its address"},
		"lease":            {mounted(data, leased), "failover"},
		"share":            {mounted(data, on(volumespec.Shared)), shared},
		"plugin":           {mounted(data, on(volumespec.Plugin)), shared},
		"external volume":  {mounted(data, external), shared},
		"untracked volume": {mounted(data), shared},
		"job":              {func(a *assignment.Task) { a.Job = true }, "only a manager"},
		"replaced":         {func(a *assignment.Task) { a.Desired = taskstate.Shutdown }, "only a manager"},
		"policy none":      {func(a *assignment.Task) { a.Spec.Task.RestartPolicy = &swarm.RestartPolicy{Condition: "none"} }, "restart policy"},
		"missing secret": {func(a *assignment.Task) {
			a.Spec.Task.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "s", SecretName: "key", File: &swarm.SecretReferenceFileTarget{}}}
		}, "send secret key"},
		"missing files": {func(a *assignment.Task) {
			mounted(mount.Mount{Type: mount.TypeBind, Target: "/site", ReadOnly: true})(a)
			a.Spec.Run = &runspec.Spec{Binds: []runspec.Bind{{Target: "/site", Archive: "archive"}}}
			a.Spec.Task.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "s", File: &swarm.SecretReferenceFileTarget{Name: "archive"}}}
		}, "send the files of /site"},
	} {
		a := aTask("t1", taskstate.Running)
		a.Status.State = taskstate.Failed
		c.change(&a)
		got := (&Executor{cfg: Config{Values: newShelf()}}).RestartBlocker(a)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRestartedTaskCreatesNoVolume(t *testing.T) {
	a := aTask("t1", taskstate.Running)
	a.Volumes = []assignment.Volume{{Source: "data", Create: true}}
	a.Status.Restart = &taskstate.Restart{Count: 1, History: &taskstate.History{Count: 1}}
	restarted := newTask(a)
	restarted.update(a, time.Now())
	if restarted.main.task.Volumes[0].Create || !a.Volumes[0].Create {
		t.Errorf("the task has %+v, its assignment %+v", restarted.main.task.Volumes, a.Volumes)
	}
}
