package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func probedTask(probes runspec.Probes) assignment.Task {
	return hooked(aTask("t1", taskstate.Running, "serve"), runspec.Spec{Probes: &probes})
}

func execProbe(command ...string) *runspec.Probe {
	return &runspec.Probe{Exec: command, Period: time.Second, Timeout: 500 * time.Millisecond}
}

func (h *harness) wantReadiness(notReady string) {
	h.t.Helper()
	if got := h.last("t1"); got.State != taskstate.Running || got.NotReady != notReady {
		h.t.Errorf("task is %s with NotReady %q, want running with %q", got.State, got.NotReady, notReady)
	}
}

func (h *harness) reports() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.seen["t1"])
}

func TestReadinessSurvivesDaemonRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timedOut = "readiness probe failed: timed out after 500ms"
		fake := enginetest.NewFake("probe")
		fake.Delay("Exec", time.Second)
		h := newHarness(t, fake)
		task := probedTask(runspec.Probes{Readiness: execProbe("ok")})
		restart := func() {
			before := h.reports()
			h.halt()
			h.boot()
			task.Status = h.last("t1")
			h.x.Set(set(task), true)
			h.after(time.Minute)
			if got := h.reports() - before; got != 0 {
				t.Errorf("a daemon restart caused %d reports", got)
			}
		}
		h.x.Set(set(task), true)
		h.after(time.Minute)
		if got := h.last("t1"); got.State != taskstate.Starting || got.Message != "waiting for readiness probe: timed out after 500ms" {
			t.Errorf("before the first success: %+v", got)
		}
		fake.Fail("Exec", 0, nil)
		h.after(2 * time.Second)
		h.wantReadiness("")
		restart()
		fake.Delay("Exec", time.Second)
		h.after(5 * time.Second)
		h.wantReadiness(timedOut)
		restart()
		fake.Fail("Exec", 0, nil)
		h.after(2 * time.Second)
		h.wantReadiness("")

		before := h.reports()
		h.x.Set(set(task), true) // the managers still have the old status
		h.after(time.Second)
		if h.reports() != before+1 {
			t.Error("a lost readiness change was not reported again")
		}
	})
}

func TestUpdateOrderSurvivesADaemonRestart(t *testing.T) {
	probed := runspec.Features{Probes: &runspec.Probes{Readiness: execProbe("ok")}}
	sidecar := runspec.Container{Name: "agent", Spec: swarm.ContainerSpec{Image: "probe", Command: []string{"serve"}}, Features: probed}
	for name, run := range map[string]runspec.Spec{"main container": {Features: probed}, "sidecar": {Sidecars: []runspec.Container{sidecar}}} {
		synctest.Test(t, func(t *testing.T) {
			fake := enginetest.NewFake("probe")
			h := newHarness(t, fake)
			task := hooked(aTask("t1", taskstate.Running, "serve"), run)
			h.x.Set(set(task), true)
			h.after(time.Minute)
			before := h.reports()
			wantReports := func(when string, want int) {
				t.Helper()
				h.after(time.Minute)
				h.wantReadiness("")
				if got := h.reports() - before; got != want || h.last("t1").UpdateLast {
					t.Errorf("%s, %s: %d reports, want %d; the last is %+v", name, when, got, want, h.last("t1"))
				}
			}

			h.halt()
			h.boot()
			task.Status = h.last("t1")
			task.Status.UpdateLast = true
			fake.Fail("Exec", 1000, errdefs.ErrUnavailable)
			h.x.Set(set(task), true)
			wantReports("before the first check", 0)
			fake.Fail("Exec", 0, nil)
			wantReports("after checks without the header", 1)
			h.x.Set(set(task), true)
			wantReports("while the managers have the old status", 2)
		})
	}
}

func TestFailedProbeFailsTheTask(t *testing.T) {
	failing := execProbe("say", "secret", "exit", "3")
	for kind, probes := range map[string]runspec.Probes{"startup": {Startup: failing}, "liveness": {Liveness: failing}} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t, enginetest.NewFake("probe"))
			h.x.Set(set(probedTask(probes)), true)
			h.after(time.Minute)
			h.want("t1", taskstate.Failed, kind+" probe failed: command exited with code 3")
			if h.containers()[0].State != engine.Exited || h.last("t1").NotReady != "" {
				t.Errorf("container is %s, status %+v", h.containers()[0].State, h.last("t1"))
			}
		})
	}
}

func TestProbesAndHealthCheckMustBothPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(with(probedTask(runspec.Probes{Readiness: execProbe("ok")}), func(c *swarm.ContainerSpec) {
			c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "ok"}, Interval: 8 * time.Second}
		})), true)
		h.after(5 * time.Second)
		h.want("t1", taskstate.Starting, "")
		h.after(5 * time.Second)
		h.wantReadiness("")
	})
}

func TestEngineErrorIsNotAProbeFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake("probe")
		h := newHarness(t, fake)
		h.x.Set(set(probedTask(runspec.Probes{Readiness: execProbe("ok"), Liveness: execProbe("ok")})), true)
		h.after(time.Second)
		fake.Fail("Exec", 100, errdefs.ErrUnavailable)
		h.after(time.Minute)
		h.wantReadiness("")
	})
}
