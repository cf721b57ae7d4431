package executor

import (
	"context"
	"math"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

const (
	// earlyCheckPeriod is the longest time between two early checks until one passes.
	earlyCheckPeriod = time.Second
	messageRelapsed  = "the health check passed at first, and fails now"
)

// health returns the engine's verdict or, while it has none, the executor's own.
func (k known) health() engine.Health {
	isUndecided := k.container.Health == engine.Starting || k.container.Health == engine.Suspended
	if isUndecided && k.ownHealth != engine.NoHealth {
		return k.ownHealth
	}
	return k.container.Health
}

// syncHealthCheck runs a container's health check from a pause until the engine reports a result
// again. The engine restarts the interval at every unpause, so it never checks a container that
// snapshots pause more often than that. It also runs the check of a replacement task until the
// engine's first result, which takes a whole interval.
func (e *Executor) syncHealthCheck(ctx context.Context, m *member) {
	c := m.container
	isSuspended := running(c) && c.Health == engine.Suspended && c.HealthCheck != nil
	if !isSuspended && !m.checksEarly() {
		m.stopHealthCheck()
		return
	}
	if m.healthCheck == nil || m.healthCheck.pid != c.PID {
		m.stopHealthCheck()
		m.healthCheck = e.startHealthCheck(ctx, m)
	}
	status := m.healthCheck.Status()
	hasPassedEarly := m.status.Provisional && !isSuspended
	switch {
	case status.Failure != "":
		m.ownHealth = engine.Unhealthy
	case status.NotReady == "", hasPassedEarly:
		m.ownHealth = engine.Healthy
	}
	m.relapsed = hasPassedEarly && status.NotReady != ""
}

// checksEarly leaves the pace to the engine if the user has chosen one for the start.
func (m *member) checksEarly() bool {
	c := m.container
	if !running(c) || c.Health != engine.Starting || c.HealthCheck == nil || c.HealthCheck.StartInterval != 0 {
		return false
	}
	isWanted := m.task.CheckEarly && m.task.Desired < taskstate.Shutdown
	return isWanted || m.status.Provisional
}

func (m *member) stopHealthCheck() {
	if m.healthCheck != nil {
		m.healthCheck.stop()
	}
	m.healthCheck = nil
	m.ownHealth = engine.NoHealth
	m.relapsed = false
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
	probes := runspec.Probes{Startup: &first, Liveness: &later}
	isEarly := c.Health == engine.Starting
	if isEarly {
		first.InitialDelay = 0
		first.Period = min(check.Interval, earlyCheckPeriod)
		probes.Readiness = new(first)        // or else the monitor period would see no check
		first.FailureThreshold = math.MaxInt // only the engine's checks count as retries until the first success
	} else {
		later.InitialDelay += check.Interval
	}
	cfg := e.probeConfig(m, probes)
	cfg.Early = isEarly
	if isEarly && m.status.Provisional { // it has passed under an earlier daemon
		cfg.Resume = &probe.Status{}
		if m.status.Reason == taskstate.ReasonUnhealthy {
			cfg.Resume.NotReady = messageRelapsed
		}
	}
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
