package executor

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/internal/taskstate"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// prober runs the probes of one container of a task.
type prober struct {
	*probe.Prober
	pid  int
	stop context.CancelFunc
}

// syncProbes starts and stops the probes of a task, and copies their status to t.probed.
func (e *Executor) syncProbes(ctx context.Context, t *task) {
	if t.task.Spec == nil || t.task.Spec.Run == nil {
		return
	}
	run := t.task.Spec.Run
	c := t.container
	if !t.greeted && len(run.PostStart) > 0 {
		c = nil
	}
	t.probed = e.probeContainer(ctx, t, "", c, run.Probes)
}

// probeContainer returns the status of the probes of the container that has this name within
// the task. It runs them while c, which may be nil, is running and the task should be.
func (e *Executor) probeContainer(ctx context.Context, t *task, name string, c *engine.Container, probes *runspec.Probes) probe.Status {
	if probes == nil {
		return probe.Status{}
	}
	wanted := running(c) && t.task.Desired < taskstate.Shutdown && !t.status.State.Terminal()
	p := t.probers[name]
	if wanted && (p == nil || p.pid != c.PID && p.Status().Failure == "") { // docker restart creates a new namespace
		if p != nil {
			p.stop()
		}
		if t.probers == nil {
			t.probers = map[string]*prober{}
		}
		p = e.startProber(ctx, t, c, probes)
		t.probers[name] = p
	}
	if p == nil {
		return probe.Status{}
	}
	if !wanted {
		p.stop()
		p.pid = 0
	}
	status := p.Status()
	if !running(c) && !t.parted { // it exited first, which its exit code explains better
		status.Failure = ""
	}
	return status
}

// stopProbes stops the probes of all containers of the task.
func (t *task) stopProbes() {
	for _, p := range t.probers {
		p.stop()
	}
}

func (e *Executor) startProber(ctx context.Context, t *task, c *engine.Container, probes *runspec.Probes) *prober {
	taskID, containerID := t.task.ID, c.ID
	namespace := probe.NewNamespace(c.PID, probeAddr(t.task, t.container))
	exec := func(ctx context.Context, command, env []string) (int, error) {
		out, err := e.cfg.Engine.Exec(ctx, containerID, container.ExecOptions{Cmd: command, Env: env})
		return out.ExitCode, err
	}
	paused := func(ctx context.Context) bool {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		c, err := e.cfg.Engine.Inspect(ctx, containerID)
		return err == nil && c.Paused
	}
	cfg := probe.Config{
		Probes: *probes, Checker: probe.Container{Network: namespace, PID: c.PID, Exec: exec},
		StartedAt: time.Now(), Paused: paused, OnChange: func() { e.inbox.touch(taskID) },
	}
	if t.status.State == taskstate.Running {
		cfg.StartedAt, cfg.Resume = t.status.At, &probe.Status{NotReady: t.status.NotReady}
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
// neither the managers nor the engine have assigned one, as on the host network.
func probeAddr(t assignment.Task, main *engine.Container) netip.Addr {
	for _, n := range t.Networks {
		if len(n.Addrs) > 0 && !n.Ingress {
			return n.Addrs[0].Addr()
		}
	}
	if main == nil || len(t.Networks) > 0 { // Addrs are those of the routing mesh
		return netip.Addr{}
	}
	for _, name := range slices.Sorted(maps.Keys(main.Addrs)) {
		if addrs := main.Addrs[name]; len(addrs) > 0 {
			return addrs[0]
		}
	}
	return netip.Addr{}
}

// observeProbes decides about a task whose containers run and are healthy.
func observeProbes(k known, now time.Time) step {
	if k.status.State < taskstate.Running && k.probed.NotReady != "" {
		s := enter(k, taskstate.Starting, "starting", now)
		s.Message = k.probed.NotReady
		return step{status: s}
	}
	s := enter(k, taskstate.Running, "started", now)
	s.NotReady = k.probed.NotReady
	return step{status: s}
}

// stopFailed stops a container that has failed its startup or liveness probe. The task leaves
// load balancing at once, because stopping can take the whole grace period.
func stopFailed(k known) step {
	s := k.status
	if s.State == taskstate.Running {
		s.NotReady = cmp.Or(s.NotReady, k.probed.Failure)
	}
	return step{status: s, op: stop}
}

// probeFailed is the status of a task that was stopped because it failed a probe.
func probeFailed(k known, now time.Time) taskstate.Status {
	message := "started"
	if k.status.State == taskstate.Starting {
		message = "starting"
	}
	s := enter(k, taskstate.Failed, message, now)
	s.Err = k.probed.Failure
	return s
}
