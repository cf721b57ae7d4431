package executor

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func hooked(t assignment.Task, run runspec.Spec) assignment.Task {
	spec := *t.Spec
	spec.Run = &run
	t.Spec = &spec
	return t
}

func cmd(words ...string) runspec.Hook { return runspec.Hook{Cmd: words} }

// ran are the commands that were run in the only container, in order.
func (h *harness) ran() string {
	var all []string
	for _, c := range h.containers() {
		for _, o := range h.fake.Commands(c.ID) {
			all = append(all, strings.Join(o.Cmd, " "))
		}
	}
	return strings.Join(all, "; ")
}

func TestTaskRunsOnceItsCommandsHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake("probe")
		fake.Delay("Exec", 3*time.Second)
		h := newHarness(t, fake)
		first := runspec.Hook{Cmd: []string{"say", "a"}, User: "db", Privileged: true, WorkingDir: "/data", Env: []string{"A=1"}}
		task := with(hooked(aTask("t1", taskstate.Running, "serve"), runspec.Spec{PostStart: []runspec.Hook{first, cmd("say", "b")}}), func(c *swarm.ContainerSpec) {
			c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "ok"}, Interval: 8 * time.Second}
		})
		h.x.Set(set(task), true)
		h.after(5 * time.Second)
		if got := h.last("t1"); got.State != taskstate.Starting || got.Message != assignment.MessagePostStart || got.PID != 0 {
			t.Errorf("while the commands run: %+v", got)
		}
		h.after(2 * time.Second)
		if got := h.last("t1"); got.State != taskstate.Starting || got.Message != "starting" || got.PID == 0 {
			t.Errorf("after them, not healthy yet: %+v", got)
		}
		h.after(2 * time.Second)
		h.want("t1", taskstate.Running, "")
		if got := h.ran(); got != "say a; say b" {
			t.Errorf("ran %q", got)
		}
		if got := h.fake.Commands(h.containers()[0].ID)[0]; got.User != "db" || !got.Privileged || got.WorkingDir != "/data" || got.Env[0] != "A=1" {
			t.Errorf("the first ran as %+v", got)
		}
		h.halt()
		h.boot()
		task.Status = h.last("t1")
		h.x.Set(set(task), true)
		h.after(time.Minute)
		if got := h.ran(); got != "say a; say b" {
			t.Errorf("after a restart of the daemon: ran %q", got)
		}
	})
}

func TestCommandThatFailsEndsItsTask(t *testing.T) {
	for name, c := range map[string]struct {
		args []string
		hook runspec.Hook
		want string
	}{
		"exit code":              {[]string{"serve"}, cmd("say", "no database", "exit", "3"), "post_start command 2 (say) ended with exit code 3: no database"},
		"without a word":         {[]string{"serve"}, cmd("exit", "3"), "post_start command 2 (exit) ended with exit code 3"},
		"the container is over":  {[]string{"exit", "4"}, cmd("say", "b"), "task: non-zero exit (4)"},
		"a program not in there": {[]string{"serve"}, cmd("/unstarted"), "post_start command 2 (/unstarted) ended with exit code 126: executable file not found in $PATH"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, enginetest.NewFake("probe"))
				h.x.Set(set(hooked(aTask("t1", taskstate.Running, c.args...), runspec.Spec{PostStart: []runspec.Hook{cmd("say", "a"), c.hook, cmd("say", "never")}})), true)
				h.after(time.Minute)
				h.want("t1", taskstate.Failed, c.want)
				if got := h.containers()[0]; got.State != engine.Exited || strings.Contains(h.ran(), "never") {
					t.Errorf("container %+v, ran %q", got, h.ran())
				}
			})
		})
	}
}

// A daemon that ends while a command runs leaves it to the next one.
func TestCommandsAreRunAgainIfTheirEndWasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.fake.Delay("Exec", 3*time.Second)
		task := hooked(aTask("t1", taskstate.Running, "serve"), runspec.Spec{PostStart: []runspec.Hook{cmd("say", "a"), cmd("say", "b")}})
		h.x.Set(set(task), true)
		h.after(4 * time.Second)
		h.halt()
		h.boot()
		task.Status = h.last("t1")
		h.x.Set(set(task), true)
		h.after(10 * time.Second)
		h.want("t1", taskstate.Running, "")
		if got := h.ran(); got != "say a; say a; say b" {
			t.Errorf("ran %q", got)
		}
	})
}

func TestCommandsBeforeTheStopShareItsGracePeriod(t *testing.T) {
	for name, c := range map[string]struct {
		program string
		hooks   []runspec.Hook
		took    time.Duration
	}{
		"quick ones":             {"serve", []runspec.Hook{cmd("say", "bye"), cmd("say", "now")}, 0},
		"one that fails":         {"serve", []runspec.Hook{cmd("exit", "1"), cmd("say", "never")}, 0},
		"one that never ends":    {"serve", []runspec.Hook{cmd("serve")}, 4 * time.Second},
		"and deaf to signals":    {"ignore", []runspec.Hook{cmd("serve")}, 5 * time.Second},
		"quick, deaf to signals": {"ignore", []runspec.Hook{cmd("say", "bye")}, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, enginetest.NewFake("probe"))
				task := with(hooked(aTask("t1", taskstate.Running, c.program), runspec.Spec{PreStop: c.hooks}), func(s *swarm.ContainerSpec) {
					s.StopGracePeriod = new(5 * time.Second)
				})
				h.x.Set(set(task), true)
				h.after(time.Second)
				if h.ran() != "" {
					t.Errorf("ran %q before it is to stop", h.ran())
				}
				h.x.Set(set(desired(task, taskstate.Shutdown)), true)
				if c.took > 0 {
					h.after(c.took - 100*time.Millisecond)
					h.want("t1", taskstate.Running, "")
					h.after(200 * time.Millisecond)
				}
				h.after(0)
				h.want("t1", taskstate.Shutdown, "")
				if got := h.ran(); got == "" || strings.Contains(got, "never") {
					t.Errorf("ran %q", got)
				}
			})
		})
	}
}

// A task that is to stop does not wait for a command of its start.
func TestCommandThatHangsKeepsNoTaskFromStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := hooked(aTask("t1", taskstate.Running, "serve"), runspec.Spec{PostStart: []runspec.Hook{cmd("serve")}})
		h.x.Set(set(task), true)
		h.after(time.Hour)
		h.want("t1", taskstate.Starting, "")
		h.x.Set(set(desired(task, taskstate.Shutdown)), true)
		h.after(0)
		h.want("t1", taskstate.Shutdown, "")
	})
}
