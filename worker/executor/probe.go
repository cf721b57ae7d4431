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

// syncProbes runs the probes of a container while it is running and should be, and copies
// their status to t.probed.
func (e *Executor) syncProbes(ctx context.Context, t *task) {
	if t.task.Spec == nil || t.task.Spec.Run == nil || t.task.Spec.Run.Probes == nil {
		return
	}
	run, c := t.task.Spec.Run, t.container
	switch {
	case !running(c), t.task.Desired >= taskstate.Shutdown, t.status.State.Terminal(), !t.greeted && len(run.PostStart) > 0:
		t.stopProbes()
	case t.prober == nil, t.prober.pid != c.PID && t.prober.Status().Failure == "": // docker restart creates a new namespace
		t.stopProbes()
		t.prober = e.startProber(ctx, t, run.Probes)
	}
	if t.prober == nil {
		return
	}
	t.probed = t.prober.Status()
	if !running(c) && !t.parted { // it exited first, which its exit code explains better
		t.probed.Failure = ""
	}
}

func (t *task) stopProbes() {
	if t.prober != nil {
		t.prober.stop()
		t.prober.pid = 0
	}
}

func (e *Executor) startProber(ctx context.Context, t *task, probes *runspec.Probes) *prober {
	c := t.container
	taskID, containerID := t.task.ID, c.ID
	namespace := probe.NewNamespace(c.PID, probeAddr(t.task, c))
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
		Probes: *probes, Checker: probe.Container{Network: namespace, PID: c.PID, Exec: exec, Overdue: &probe.Overdue{}},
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
