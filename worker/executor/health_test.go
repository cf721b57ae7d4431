package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// suspendedTask starts the task t1 and suspends its health check, which then exits with code.
// The engine has reported the health before until then.
func suspendedTask(t *testing.T, before engine.Health, code string) (h *harness, containerID string) {
	h = newHarness(t, enginetest.NewFake("probe"))
	h.x.Set(set(with(aTask("t1", taskstate.Running, "serve"), func(c *swarm.ContainerSpec) {
		c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "exit", code, "ok"}, Interval: 30 * time.Second, Retries: 2}
	})), true)
	h.after(10 * time.Second)
	if before == engine.Healthy {
		h.after(time.Minute)
	}
	containerID = h.containers()[0].ID
	h.fake.SetHealth(containerID, engine.Suspended)
	return h, containerID
}

func TestSuspendedHealthCheckStillFailsATask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := suspendedTask(t, engine.Healthy, "1")
		h.after(time.Minute)
		h.want("t1", taskstate.Running, "")
		h.after(30 * time.Second)
		h.want("t1", taskstate.Failed, "dockerexec: unhealthy container")
	})
}

func TestSuspendedHealthCheckKeepsAHealthyTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, id := suspendedTask(t, engine.Healthy, "0")
		before := h.reports()
		h.after(10 * time.Minute)
		if checks := h.fake.Calls("Exec"); checks != 19 || h.reports() != before {
			t.Errorf("%d checks and %d reports, want 19 and none", checks, h.reports()-before)
		}
		h.fake.SetHealth(id, engine.Healthy)
		h.after(10 * time.Minute)
		if checks := h.fake.Calls("Exec"); checks != 19 {
			t.Errorf("%d checks after the engine has resumed its own", checks-19)
		}
		h.want("t1", taskstate.Running, "")
	})
}

func TestSuspendedHealthCheckRunsAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := suspendedTask(t, engine.Healthy, "1")
		h.fake.Fail("Exec", 5, errdefs.ErrConflict)
		h.after(90 * time.Second)
		h.want("t1", taskstate.Failed, "dockerexec: unhealthy container")
	})
}

func TestSuspendedHealthCheckStartsATask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := suspendedTask(t, engine.Starting, "0")
		h.after(40 * time.Second)
		h.want("t1", taskstate.Starting, "")
		h.after(10 * time.Second)
		h.want("t1", taskstate.Running, "")
	})
}
