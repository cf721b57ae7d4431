package executor

import (
	"context"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/internal/backoff"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// health returns the engine's verdict or, while that is suspended, the executor's own.
func (k known) health() engine.Health {
	if k.container.Health == engine.Suspended && k.ownHealth != engine.NoHealth {
		return k.ownHealth
	}
	return k.container.Health
}

// syncHealthCheck runs a container's health check from a pause until the engine reports a result
// again. The engine restarts the interval at every unpause, so it never checks a container that
// snapshots pause more often than that.
func (e *Executor) syncHealthCheck(ctx context.Context, m *member) {
	c := m.container
	isSuspended := running(c) && c.Health == engine.Suspended && c.HealthCheck != nil
	if !isSuspended {
		m.stopHealthCheck()
		return
	}
	if m.healthCheck == nil || m.healthCheck.pid != c.PID {
		m.stopHealthCheck()
		m.healthCheck = e.startHealthCheck(ctx, m)
	}
	switch status := m.healthCheck.Status(); {
	case status.Failure != "":
		m.ownHealth = engine.Unhealthy
	case status.NotReady == "":
		m.ownHealth = engine.Healthy
	}
}

func (m *member) stopHealthCheck() {
	if m.healthCheck != nil {
		m.healthCheck.stop()
	}
	m.healthCheck = nil
	m.ownHealth = engine.NoHealth
}

// startHealthCheck uses a startup probe for the first success, which a starting task waits for.
func (e *Executor) startHealthCheck(ctx context.Context, m *member) *prober {
	c := m.container
	check := c.HealthCheck
	first := runspec.Probe{
		Exec: check.Command, Period: check.Interval, Timeout: check.Timeout, FailureThreshold: check.Retries,
		InitialDelay: check.Interval + check.Interval/2, // after a single pause, the engine's check comes first
	}
	later := first
	later.InitialDelay += check.Interval
	cfg := e.probeConfig(m, runspec.Probes{Startup: &first, Liveness: &later})
	cfg.Checker = probe.Container{PID: c.PID, Exec: afterPause(e.probeExec(c.ID)), Overdue: &probe.Overdue{}}
	ctx, cancel := context.WithCancel(ctx)
	p := &prober{Prober: probe.New(cfg), pid: c.PID, stop: cancel}
	e.steps.Go(func() error {
		p.Run(ctx)
		return nil
	})
	return p
}

// afterPause repeats a command that the engine refuses because the container is paused.
// Otherwise, snapshots with the same period as the check could make it miss every time.
func afterPause(exec execFunc) execFunc {
	return func(ctx context.Context, command, env []string) (int, error) {
		wait := backoff.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
		for {
			code, err := exec(ctx, command, env)
			if !errdefs.IsConflict(err) || wait.Wait(ctx) != nil {
				return code, err
			}
		}
	}
}
