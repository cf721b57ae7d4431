package executor

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// prober runs the probes of one container of a task.
type prober struct {
	*probe.Prober
	pid  int
	stop context.CancelFunc
}

// syncProbes runs the probes of a container while it is running and should be, and copies
// their status to m.probed.
func (e *Executor) syncProbes(ctx context.Context, m *member) {
	if m.task.Spec == nil || m.task.Spec.Run == nil || m.task.Spec.Run.Probes == nil {
		m.stopProbes() // managers add one for the duration of a canary or blue-green update
		m.prober, m.probed = nil, probe.Status{}
		return
	}
	run, c := m.task.Spec.Run, m.container
	switch {
	case !running(c), m.task.Desired >= taskstate.Shutdown, m.status.State.Terminal(), !m.greeted && len(run.PostStart) > 0:
		m.stopProbes()
	case m.prober == nil, m.prober.pid != c.PID && m.prober.Status().Failure == "": // docker restart creates a new namespace
		m.stopProbes()
		m.prober = e.startProber(ctx, m, run.Probes)
	}
	if m.prober == nil {
		return
	}
	m.probed = m.prober.Status()
	if !running(c) && !m.parted { // it exited first, which its exit code explains better
		m.probed.Failure = ""
	}
}

func (m *member) stopProbes() {
	if m.prober != nil {
		m.prober.stop()
		m.prober.pid = 0
	}
}

// execFunc is the type of probe.Container.Exec.
type execFunc func(ctx context.Context, command, env []string) (int, error)

func (e *Executor) probeExec(containerID string) execFunc {
	return func(ctx context.Context, command, env []string) (int, error) {
		out, err := e.cfg.Engine.Exec(ctx, containerID, container.ExecOptions{Cmd: command, Env: env})
		return out.ExitCode, err
	}
}

// probeConfig returns a configuration that lacks only its Checker.
func (e *Executor) probeConfig(m *member, probes runspec.Probes) probe.Config {
	containerID := m.container.ID
	paused := func(ctx context.Context) bool {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		c, err := e.cfg.Engine.Inspect(ctx, containerID)
		return err == nil && c.Paused
	}
	return probe.Config{
		Probes: probes, StartedAt: time.Now(), Paused: paused, OnChange: func() { e.inbox.touch(m.memberKey) }, TraceExec: engine.TraceExec,
	}
}

func (e *Executor) startProber(ctx context.Context, m *member, probes *runspec.Probes) *prober {
	c := m.container
	namespace := probe.NewNamespace(c.PID, probeAddr(m.task, c))
	cfg := e.probeConfig(m, *probes)
	cfg.Checker = probe.Container{Network: namespace, PID: c.PID, Exec: e.probeExec(c.ID), Overdue: &probe.Overdue{}}
	if m.early {
		cfg.OnStarted = cfg.OnChange
	}
	if m.status.State == taskstate.Running {
		cfg.StartedAt = m.status.At
		cfg.Resume = &probe.Status{NotReady: m.status.NotReady, Reason: m.status.Reason, UpdateLast: m.status.UpdateLast}
	}
	ctx, cancel := context.WithCancel(ctx)
	p := &prober{Prober: probe.New(cfg), pid: c.PID, stop: cancel}
	e.steps.Go(func() error {
		defer namespace.Close()
		p.Run(ctx)
		return nil
	})
	return p
}

// probeAddr returns the task's address on its first network. It returns the zero address if
// only the namespace has it, as on the host network.
func probeAddr(t assignment.Task, c *engine.Container) netip.Addr {
	for _, n := range t.Networks {
		if len(n.Addrs) > 0 && !n.Ingress {
			return n.Addrs[0].Addr()
		}
	}
	if len(t.Networks) > 0 { // Addrs are those of the routing mesh
		return netip.Addr{}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Addrs)) {
		if addrs := c.Addrs[name]; len(addrs) > 0 {
			return addrs[0]
		}
	}
	return netip.Addr{}
}

// observeProbes decides about a task whose containers run and are healthy.
func observeProbes(k known, now time.Time) step {
	if k.status.State < taskstate.Running && k.probed.NotReady != "" {
		s := enter(k, taskstate.Starting, "starting", now)
		s.Reason, s.Message = k.probed.Reason, k.probed.NotReady
		return step{status: s}
	}
	return observePorts(k, now)
}

// stopFailed stops a container that has failed its startup or liveness probe. The task leaves
// load balancing at once, because stopping can take the whole grace period.
func stopFailed(k known) step {
	s := k.status
	if s.State == taskstate.Running && s.NotReady == "" {
		s.Reason, s.NotReady = k.probed.Reason, k.probed.Failure
	}
	return step{status: s, op: stop}
}
