package executor

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func further(name string, args ...string) runspec.Container {
	return runspec.Container{Name: name, Spec: swarm.ContainerSpec{Image: "probe", Args: args}}
}

func podTask(want taskstate.State, inits, sidecars []runspec.Container) assignment.Task {
	return hooked(aTask("t1", want, "serve"), runspec.Spec{InitContainers: inits, Sidecars: sidecars, Identity: "web"})
}

// container returns a container of task t1; "" is the main one.
func (h *harness) container(name string) engine.Container {
	h.t.Helper()
	all := h.containers()
	i := slices.IndexFunc(all, func(c engine.Container) bool { return c.Name == runspec.ContainerName("web.1.t1", name) })
	if i < 0 {
		h.t.Fatalf("no container %q among %d", name, len(all))
	}
	return all[i]
}

func (h *harness) wantStates(want map[string]engine.State) {
	h.t.Helper()
	for name, state := range want {
		if got := h.container(name).State; got != state {
			h.t.Errorf("container %q is %s, want %s", name, got, state)
		}
	}
}

// restart restarts the daemon, which must change nothing.
func (h *harness) restart(task assignment.Task) {
	h.t.Helper()
	reports, starts := h.reports(), h.fake.Calls("Start")
	h.halt()
	h.boot()
	task.Status = h.last("t1")
	h.x.Set(set(task), true)
	h.after(time.Minute)
	if h.reports() != reports || h.fake.Calls("Start") != starts {
		h.t.Errorf("a restart changed %+v to %+v, and started %d containers", task.Status, h.last("t1"), h.fake.Calls("Start")-starts)
	}
}

func (h *harness) kill(name string, code int) {
	h.fake.Kill(h.container(name).ID, code, false)
	h.after(time.Second)
}

func TestContainersOfATaskStartInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := podTask(taskstate.Ready, []runspec.Container{further("a", "exit", "0"), further("b", "serve")}, []runspec.Container{further("proxy", "serve")})
		h.x.Set(set(task), true)
		h.after(time.Minute)
		h.want("t1", taskstate.Ready, "")
		h.wantStates(map[string]engine.State{"a": engine.Created, "b": engine.Created, "": engine.Created, "proxy": engine.Created})
		h.restart(task)

		task.Desired = taskstate.Running
		h.x.Set(set(task), true)
		h.after(time.Minute)
		h.wantStates(map[string]engine.State{"a": engine.Exited, "b": engine.Running, "": engine.Created, "proxy": engine.Created})
		if s := h.last("t1"); s.State != taskstate.Starting || s.Message != "running init container b (2 of 2)" || s.Container != "b" || s.PID != 0 {
			t.Errorf("status: %+v", s)
		}
		h.fake.LoseSilently(h.container("a").ID) // pruned
		h.restart(task)

		h.kill("b", 0)
		h.wantReadiness("")
		h.restart(task)
		main := h.container("")
		init, _ := h.fake.Spec(h.container("b").ID)
		sidecar, _ := h.fake.Spec(h.container("proxy").ID)
		if s := h.last("t1"); s.ContainerID != main.ID || s.Container != "" || s.Message != "started" || init.Config.Hostname != "web-0" ||
			sidecar.HostConfig.NetworkMode.ConnectedContainer() != main.ID || sidecar.HostConfig.IpcMode.Container() != main.ID {
			t.Errorf("status %+v, hostname %q, sidecar %+v", s, init.Config.Hostname, sidecar.HostConfig)
		}

		h.x.Set(nil, true)
		h.after(time.Minute)
		h.want("t1", taskstate.Shutdown, "")
		if left := h.containers(); len(left) > 0 {
			t.Errorf("left: %+v", left)
		}
	})
}

func TestContainersOfATaskEndTogether(t *testing.T) {
	for name, c := range map[string]struct {
		desired taskstate.State
		killed  string
		code    int
		state   taskstate.State
		err     string
	}{
		"sidecar fails":        {taskstate.Running, "proxy", 3, taskstate.Failed, "sidecar proxy: non-zero exit (3)"},
		"sidecar exits":        {taskstate.Running, "proxy", 0, taskstate.Failed, "sidecar proxy: exited with code 0"},
		"job's sidecar fails":  {taskstate.Complete, "proxy", 3, taskstate.Failed, "sidecar proxy: non-zero exit (3)"},
		"job's sidecar exits":  {taskstate.Complete, "proxy", 0, taskstate.Running, ""},
		"main container fails": {taskstate.Running, "", 4, taskstate.Failed, "task: non-zero exit (4)"},
		"job completes":        {taskstate.Complete, "", 0, taskstate.Complete, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, enginetest.NewFake("probe"))
				task := podTask(c.desired, nil, []runspec.Container{further("proxy", "serve"), further("slow", "ignore")})
				h.x.Set(set(task), true)
				h.after(time.Second)
				h.kill(c.killed, c.code)
				if task.Status = h.last("t1"); task.Status.State != taskstate.Running || task.Status.Available() != !c.state.Terminal() {
					t.Errorf("while a container still runs: %+v", task.Status)
				}
				h.halt() // the outcome must survive
				h.boot()
				h.x.Set(set(task), true)
				h.after(time.Minute)
				h.want("t1", c.state, c.err)
				if c.state.Terminal() {
					h.wantStates(map[string]engine.State{"": engine.Exited, "proxy": engine.Exited, "slow": engine.Exited})
					if s := h.last("t1"); s.ExitCode != c.code || s.Container != c.killed {
						t.Errorf("status: %+v", s)
					}
				}
			})
		})
	}
}

func TestInitContainerEndsTheTask(t *testing.T) {
	missing := further("a")
	missing.Spec.Image = "missing"
	for _, c := range []struct {
		init  runspec.Container
		state taskstate.State
		err   string
	}{
		{further("a", "exit", "3"), taskstate.Failed, "init container a: non-zero exit (3)"},
		{missing, taskstate.Rejected, "init container a: pull image missing"},
		{further("a", "serve"), taskstate.Shutdown, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t, enginetest.NewFake("probe"))
			// Containers are prepared in parallel. The failing pull must end after b is created, or it cancels that.
			h.fake.Delay("Pull", 100*time.Millisecond)
			task := podTask(taskstate.Running, []runspec.Container{c.init, further("b", "exit", "0")}, nil)
			h.x.Set(set(task), true)
			h.after(time.Second)
			h.x.Set(set(desired(task, taskstate.Shutdown)), true)
			h.after(time.Second)
			if s := h.last("t1"); s.State != c.state || !strings.HasPrefix(s.Err, c.err) {
				t.Errorf("got %+v, want %s %q", s, c.state, c.err)
			}
			h.wantStates(map[string]engine.State{"b": engine.Created, "": engine.Created})
			if slices.ContainsFunc(h.containers(), func(c engine.Container) bool { return c.State == engine.Running }) {
				t.Error("a container still runs")
			}
		})
	}
}

func TestSidecarProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		proxy := further("proxy", "serve")
		proxy.Probes = &runspec.Probes{Readiness: execProbe("ok")}
		task := podTask(taskstate.Running, nil, []runspec.Container{proxy})
		h.fake.Delay("Exec", time.Second)
		h.x.Set(set(task), true)
		h.after(time.Minute)
		if s := h.last("t1"); s.State != taskstate.Starting || !strings.HasPrefix(s.Message, "sidecar proxy: waiting for readiness probe") {
			t.Errorf("status: %+v", s)
		}
		for range 2 {
			h.fake.Fail("Exec", 0, nil)
			h.after(2 * time.Second)
			h.wantReadiness("")
			h.fake.Delay("Exec", time.Second)
			h.after(5 * time.Second)
			h.wantReadiness("sidecar proxy: readiness probe failed: timed out after 500ms")
			h.restart(task)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		proxy := further("proxy", "serve")
		proxy.Probes = &runspec.Probes{Liveness: execProbe("exit", "1")}
		h.x.Set(set(podTask(taskstate.Running, nil, []runspec.Container{proxy})), true)
		h.after(time.Minute)
		h.want("t1", taskstate.Failed, "sidecar proxy: liveness probe failed: command exited with code 1")
		h.wantStates(map[string]engine.State{"": engine.Exited})
	})
}

func TestCredentialsStayWithTheirRegistry(t *testing.T) {
	task := with(podTask(taskstate.Running, nil, nil), func(c *swarm.ContainerSpec) { c.Image = "registry.test/web" })
	task.Spec.RegistryAuth = "auth"
	for image, want := range map[string]string{"registry.test/proxy": "auth", "other.test/proxy": "", "busybox": ""} {
		if got := memberSpec(task, &runspec.Container{Spec: swarm.ContainerSpec{Image: image}}, roleSidecar).RegistryAuth; got != want {
			t.Errorf("%s gets %q, want %q", image, got, want)
		}
	}
}

// busyVolumes admits no container while busy is set.
type busyVolumes struct{ busy atomic.Bool }

func (*busyVolumes) Prepare(_ context.Context, _ assignment.Volume, m mount.Mount) (mount.Mount, error) {
	return m, nil
}

func (v *busyVolumes) Admit(_ context.Context, _ []assignment.Volume, name string) (func(), error) {
	if v.busy.Load() || name != "web.1.t1" {
		return nil, errdefs.ErrUnavailable.WithMessage("waiting for container old to stop")
	}
	return func() {}, nil
}

func TestInitContainersWaitForOtherWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, volumes := newHarness(t, enginetest.NewFake("probe")), &busyVolumes{}
		h.after(time.Second)
		volumes.busy.Store(true)
		h.x.cfg.Volumes = volumes
		proxy := further("proxy", "serve")
		proxy.PostStart, proxy.PreStop = []runspec.Hook{{Cmd: []string{"hello"}}}, []runspec.Hook{{Cmd: []string{"goodbye"}}}
		task := podTask(taskstate.Running, []runspec.Container{further("a", "exit", "0")}, []runspec.Container{proxy})
		task.Volumes = []assignment.Volume{{Source: "data", Sole: true}}
		h.x.Set(set(task), true)
		h.after(time.Minute)
		h.want("t1", taskstate.Starting, "init container a: waiting for container old to stop")
		h.wantStates(map[string]engine.State{"a": engine.Created})
		volumes.busy.Store(false)
		h.after(time.Minute)
		h.want("t1", taskstate.Running, "")
		h.x.Set(set(desired(task, taskstate.Shutdown)), true)
		h.after(time.Minute)
		if hooks := h.fake.Commands(h.container("proxy").ID); len(hooks) != 2 || hooks[1].Cmd[0] != "goodbye" {
			t.Errorf("hooks of the sidecar: %+v", hooks)
		}
	})
}

func TestFurtherContainersRunTheVersionOfTheMainImage(t *testing.T) {
	pinned := "docker.io/library/db:latest@sha256:" + strings.Repeat("a", 64)
	for image, want := range map[string]string{"db": pinned, "db:2": "db:2"} {
		task := podTask(taskstate.Running, nil, nil)
		task.Spec.Task.ContainerSpec.Image = pinned
		if got := memberSpec(task, &runspec.Container{Spec: swarm.ContainerSpec{Image: image}}, roleInit).Task.ContainerSpec.Image; got != want {
			t.Errorf("%s runs %s, want %s", image, got, want)
		}
	}
}

func TestOutcomeIsRecoveredFromTheReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := podTask(taskstate.Running, nil, []runspec.Container{further("proxy", "serve"), further("slow", "ignore")})
		h.x.Set(set(task), true)
		h.after(time.Second)
		h.fake.Kill(h.container("proxy").ID, 137, true)
		h.after(time.Second)
		task.Status = h.last("t1")
		task.Status.Message = "other words"
		h.halt()
		h.boot()
		h.x.Set(set(task), true)
		h.after(time.Minute)
		if s := h.last("t1"); s.State != taskstate.Failed || s.Reason != taskstate.ReasonOOM || s.Container != "proxy" || s.Stopping {
			t.Errorf("%+v", s)
		}
		h.x.Set(nil, true)
		h.after(time.Minute)
		h.halt()
		if len(h.x.tasks)+len(h.containers()) > 0 {
			t.Errorf("%d tasks and %d containers are left", len(h.x.tasks), len(h.containers()))
		}
	})
}
