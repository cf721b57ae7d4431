package executor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"shoal/internal/taskstate"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// A container of a pod is restarted within its task unless it is in a crash loop. That fails the
// task, so that managers apply their backoff, fail the deploy and keep the history.
const (
	stableTime    = 10 * time.Second // since it became ready; longer than the default monitor period of updates
	maxRestarts   = 3                // within restartWindow
	restartWindow = 10 * time.Minute
)

// mayRestart reports whether m, which has just ended, is started again.
func (t *task) mayRestart(m *member, now time.Time) bool {
	c, desired := m.container, m.task.Desired
	switch {
	case !t.pod || m.role == roleInit || m.role == rolePause:
		return false
	case desired != taskstate.Running && (desired != taskstate.Complete || !m.early):
		return false
	case c == nil || c.State != engine.Exited || t.pause != nil && !running(t.pause.container):
		return false
	case !m.watched || c.EngineStopping: // after a reboot, the files of the task are gone
		return false
	case len(m.restarts) == maxRestarts && now.Sub(m.restarts[0]) < restartWindow:
		return false
	}
	stable := func(s taskstate.Status) bool { return s.State == taskstate.Running && now.Sub(s.At) >= stableTime }
	return stable(m.status) && stable(t.status)
}

// restart starts a container again, with its hooks and probes. ended is its final status.
func (e *Executor) restart(ctx context.Context, m *member, ended taskstate.Status) {
	now, name := time.Now(), m.String()
	if m.role == roleMain {
		name = "the main container"
	}
	e.log.Info("restarting container", "task", m.qualified(), "error", ended.Err)
	last := &taskstate.Status{Container: m.name, Message: "restarted " + name + ": " + exitText(ended)}
	if ended.Reason.Probe() {
		last.Reason = ended.Reason
	}
	m.owner.lastRestart = last
	m.restarts = append(slices.Clone(m.restarts[max(len(m.restarts)+1-maxRestarts, 0):]), now)
	m.stopProbes()
	m.prober, m.probed, m.greeted, m.parted, m.unhealthy = nil, probe.Status{}, false, false, false
	e.setStatus(m, taskstate.Status{State: taskstate.Starting, At: now, Message: "starting", ContainerID: m.id})
	e.launch(ctx, m, start)
}

func exitText(s taskstate.Status) string {
	return cmp.Or(strings.TrimPrefix(s.Err, "task: "), "exited with code 0")
}

// withRestart shows the last restart in the status of a running task, which gets no traffic until
// the container is ready again.
func (t *task) withRestart(s taskstate.Status) taskstate.Status {
	last := t.lastRestart
	if last == nil {
		return s
	}
	s.Message = last.Message
	if s.State < taskstate.Running {
		s.Reason, s.NotReady, s.Container = last.Reason, last.Message, last.Container
	}
	return s
}
