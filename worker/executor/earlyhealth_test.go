package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// replacement returns the task t1, whose health check exits with code until the engine finds it healthy.
func replacement(code string, change func(*container.HealthConfig)) assignment.Task {
	task := with(aTask("t1", taskstate.Running, "serve"), func(c *swarm.ContainerSpec) {
		c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "exit", code, "ok"}, Interval: 30 * time.Second, Retries: 2}
		if change != nil {
			change(c.Healthcheck)
		}
	})
	task.CheckEarly = true
	return task
}

func (h *harness) wantProvisional(want bool) {
	h.t.Helper()
	h.want("t1", taskstate.Running, "")
	if got := h.last("t1").Provisional; got != want {
		h.t.Errorf("provisional is %t, want %t", got, want)
	}
}

// wantSameStatusAfterRestart restarts the daemon, which must then report nothing for a while.
func (h *harness) wantSameStatusAfterRestart(task assignment.Task, wait time.Duration) {
	h.t.Helper()
	h.halt()
	h.boot()
	task.Status = h.last("t1")
	before := h.reports()
	h.x.Set(set(task), true)
	h.after(wait)
	if h.reports() != before {
		h.t.Errorf("a restart of the daemon changed the status to %+v", h.last("t1"))
	}
}

// setCheckExitCode changes the command that the executor's own checks run.
func (h *harness) setCheckExitCode(code string) {
	h.containers()[0].HealthCheck.Command[1] = code
	h.containers() // the fake's lock orders the change before the next check
}

func TestReplacementRunsAfterAnEarlyCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := replacement("0", nil)
		h.x.Set(set(task), true)
		h.after(time.Second)
		h.wantProvisional(true)

		task.CheckEarly = false
		h.wantSameStatusAfterRestart(task, 10*time.Second)
		h.after(time.Hour)
		h.wantProvisional(false)
		if checks := h.fake.Calls("Exec"); checks < 10 || checks > 16 {
			t.Errorf("%d early checks in the 30 s until the engine's", checks)
		}
	})
}

func TestEarlyFailuresAreNoRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(replacement("1", nil)), true)
		h.after(29 * time.Second)
		h.want("t1", taskstate.Starting, "")
		if checks := h.fake.Calls("Exec"); checks < 29 || checks > 33 {
			t.Errorf("%d checks in 29 s", checks)
		}
		h.after(2 * time.Second)
		h.wantProvisional(false)
	})
}

func TestNoEarlyCheck(t *testing.T) {
	first := replacement("0", nil)
	first.CheckEarly = false
	for name, task := range map[string]assignment.Task{
		"first start":    first,
		"start_interval": replacement("0", func(c *container.HealthConfig) { c.StartInterval = 10 * time.Second }),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake := enginetest.NewFake("probe")
				fake.Version = "1.44"
				h := newHarness(t, fake)
				h.x.Set(set(task), true)
				h.after(29 * time.Second)
				h.want("t1", taskstate.Starting, "")
				if checks := h.fake.Calls("Exec"); checks != 0 {
					t.Errorf("%d early checks", checks)
				}
			})
		})
	}
}

func TestEarlyCheckThatPassesAgainRestoresReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(replacement("0", nil)), true)
		h.after(time.Second)
		for _, step := range []struct{ exitCode, notReady string }{{"1", messageRelapsed}, {"0", ""}} {
			h.setCheckExitCode(step.exitCode)
			h.after(3 * time.Second)
			h.wantProvisional(true)
			if got := h.last("t1").NotReady; got != step.notReady {
				t.Errorf("after exit code %s, NotReady is %q", step.exitCode, got)
			}
		}
	})
}

// The engine does not know that the start period has ended, and would ignore the failures.
func TestEarlySuccessEndsTheStartPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		task := replacement("0", nil)
		h.x.Set(set(task), true)
		h.after(time.Second)
		id := h.containers()[0].ID
		h.setCheckExitCode("1")
		h.fake.SetHealth(id, engine.Suspended) // stops the fake's own check
		h.fake.SetHealth(id, engine.Starting)
		h.after(3 * time.Second)
		if got := h.last("t1"); got.NotReady != messageRelapsed {
			t.Errorf("within the monitor period, the status is %+v", got)
		}

		h.wantSameStatusAfterRestart(task, 67*time.Second)
		h.wantProvisional(true)
		h.after(10 * time.Second)
		h.want("t1", taskstate.Failed, "dockerexec: unhealthy container")
		if !h.last("t1").Provisional {
			t.Error("the failure would not count against the update")
		}
	})
}
