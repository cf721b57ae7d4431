package executor

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// inPod tests a pod with the early sidecar "proxy", the init container "setup" and the sidecar "other".
func inPod(t *testing.T, want taskstate.State, test func(*harness, assignment.Task)) {
	synctest.Test(t, func(t *testing.T) {
		proxy := further("proxy", "serve")
		proxy.Probes = &runspec.Probes{Startup: &runspec.Probe{Exec: []string{"ok"}, InitialDelay: 3 * time.Second}}
		task := podTask(want, []runspec.Container{further("setup", "exit", "0")}, []runspec.Container{proxy, further("other", "ignore")})
		task.Job, task.Spec.Run.Pod, task.Spec.Run.StartOrder = want == taskstate.Complete, true, []string{"proxy", "setup"}
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(task), true)
		h.after(time.Second)
		h.wantStates(map[string]engine.State{pauseName: engine.Running, "proxy": engine.Running, "setup": engine.Created, "": engine.Created})
		h.after(3 * time.Second)
		h.wantReadiness("")
		test(h, task)
		h.x.Set(nil, true)
		h.after(time.Minute)
		if left := h.containers(); len(left) > 0 {
			t.Errorf("left: %+v", left)
		}
	})
}

func TestEarlySidecarsStopLast(t *testing.T) {
	inPod(t, taskstate.Running, func(h *harness, task assignment.Task) {
		h.restart(task)
		h.x.Set(set(desired(task, taskstate.Shutdown)), true)
		h.after(time.Second)
		h.wantStates(map[string]engine.State{pauseName: engine.Running, "proxy": engine.Running, "": engine.Exited, "other": engine.Running})
		h.after(time.Minute)
		h.want("t1", taskstate.Shutdown, "")
	})
}

func TestContainersOfAPodRestartAlone(t *testing.T) {
	for _, name := range []string{"", "proxy", "other"} {
		inPod(t, taskstate.Running, func(h *harness, task assignment.Task) {
			h.restart(task)
			for range maxRestarts {
				starts := h.fake.Calls("Start")
				h.kill(name, 3)
				if name == "proxy" {
					h.wantReadiness("restarted sidecar proxy: non-zero exit (3)")
				}
				h.after(time.Minute)
				if s := h.last("t1"); !s.Available() || !strings.HasPrefix(s.Message, "restarted ") || h.fake.Calls("Start") != starts+1 {
					h.t.Errorf("%q: status %+v after %d starts", name, s, h.fake.Calls("Start")-starts)
				}
			}
			h.kill(name, 3)
			h.after(time.Minute)
			if s := h.last("t1"); s.State != taskstate.Failed || s.Container != name {
				h.t.Errorf("%q in a crash loop: %+v", name, s)
			}
			if r := h.last("t1").Restart; r == nil || r.Count != maxRestarts || r.Container != name || r.ExitCode != 3 {
				h.t.Errorf("%q: last restart %+v", name, r)
			}
		})
	}
}

// Such a container often waits for another one: an application for its database proxy, or an exporter for its server.
func TestEarlyCrashesOfAPodKeepTheOtherContainers(t *testing.T) {
	for _, name := range []string{"", "proxy", "other"} {
		inPod(t, taskstate.Running, func(h *harness, task assignment.Task) {
			starts := h.fake.Calls("Start")
			for range 3 {
				h.kill(name, 3)
				h.after(5 * time.Second)
				if s := h.last("t1"); s.Available() || s.State != taskstate.Running {
					h.t.Errorf("%q between two crashes: %+v", name, s)
				}
			}
			h.after(stableTime)
			h.wantReadiness("")
			if got := h.fake.Calls("Start") - starts; got != 3 {
				h.t.Errorf("%q: %d starts, want 3", name, got)
			}
			h.kill(name, 3)
			h.x.Set(set(desired(task, taskstate.Shutdown)), true) // during the delay
			h.after(time.Minute)
			h.want("t1", taskstate.Shutdown, "")
		})
	}
}

func TestCrashLoopFailsTheTask(t *testing.T) {
	inPod(t, taskstate.Running, func(h *harness, _ assignment.Task) {
		for _, delay := range []int{0, 1, 3, 7, 15, 60} {
			h.kill("", 3)
			h.after(time.Duration(delay) * time.Second)
		}
		h.want("t1", taskstate.Failed, "task: non-zero exit (3)")
		if !h.last("t1").CrashLoop {
			h.t.Error("the status does not report the crash loop")
		}
	})
}

func TestSidecarIsRestartedWhileTheMainContainerStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := podTask(taskstate.Running, nil, []runspec.Container{further("exporter", "exit", "1")})
		task.Spec.Run.Pod = true
		task.Spec.Run.Probes = &runspec.Probes{Startup: &runspec.Probe{Exec: []string{"ok"}, InitialDelay: 5 * time.Minute}}
		h.x.Set(set(task), true)
		h.after(4 * time.Minute)
		h.want("t1", taskstate.Starting, "")
		h.after(3 * time.Minute)
		h.want("t1", taskstate.Failed, "sidecar exporter: non-zero exit (1)")
	})
}

func TestPodFailsInsteadOfRestarting(t *testing.T) {
	for want, crash := range map[string]func(*harness, assignment.Task){
		"pause container: non-zero exit (137)": func(h *harness, _ assignment.Task) {
			h.after(time.Minute)
			h.kill(pauseName, 137)
		},
		"task: non-zero exit (255)": func(h *harness, task assignment.Task) { // while the daemon is down
			h.after(time.Minute)
			h.halt()
			h.kill("", 255)
			h.boot()
			task.Status = h.last("t1")
			h.x.Set(set(task), true)
		},
	} {
		inPod(t, taskstate.Running, func(h *harness, task assignment.Task) {
			crash(h, task)
			h.after(time.Minute)
			h.want("t1", taskstate.Failed, want)
		})
	}
}

func TestLivenessRestartsTheOnlyContainerOfAPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := probedTask(runspec.Probes{Liveness: &runspec.Probe{Exec: []string{"exit", "1"}, InitialDelay: time.Minute, FailureThreshold: 1}})
		task.Spec.Run.Pod = true
		h.x.Set(set(task), true)
		h.after(90 * time.Second)
		h.wantReadiness("")
		if len(h.containers()) != 1 || h.fake.Calls("Start") != 2 {
			t.Errorf("%d containers, %d starts", len(h.containers()), h.fake.Calls("Start"))
		}
		h.after(restartWindow)
		h.want("t1", taskstate.Failed, "liveness probe failed: command exited with code 1")
	})
}

func TestAllContainersOfAJobCount(t *testing.T) {
	for want, end := range map[taskstate.State]func(*harness, assignment.Task){
		taskstate.Complete: func(h *harness, _ assignment.Task) { h.kill("other", 0) },
		taskstate.Failed:   func(h *harness, _ assignment.Task) { h.kill("other", 3) },
		taskstate.Shutdown: func(h *harness, task assignment.Task) { h.x.Set(set(desired(task, taskstate.Shutdown)), true) },
	} {
		inPod(t, taskstate.Complete, func(h *harness, task assignment.Task) {
			h.kill("", 0)
			h.restart(task)
			h.want("t1", taskstate.Running, "")
			h.wantStates(map[string]engine.State{pauseName: engine.Running, "proxy": engine.Running, "other": engine.Running})
			end(h, task)
			h.after(time.Minute)
			if s := h.last("t1"); s.State != want {
				h.t.Errorf("got %+v, want %s", s, want)
			}
		})
	}
}

func TestCapacityOfTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := podTask(taskstate.Running, nil, nil)
		task.Spec.Run.Env = []runspec.EnvVar{{Name: "CPU", Capacity: &runspec.Capacity{NanoCPUs: 1e6}}}
		task.Spec.Task.Resources = &swarm.ResourceRequirements{Limits: &swarm.Limit{NanoCPUs: 1000e9}}
		h.x.Set(set(task), true)
		h.after(time.Second)
		node, _ := h.fake.Describe(t.Context())
		s, _ := h.fake.Spec(h.container("").ID)
		if cpus := node.Resources.NanoCPUs; s.HostConfig.NanoCPUs != cpus || !slices.Contains(s.Config.Env, "CPU="+strconv.FormatInt(cpus/1e6, 10)) {
			t.Errorf("limit %d, variables %q", s.HostConfig.NanoCPUs, s.Config.Env)
		}
	})
}
