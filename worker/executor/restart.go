package executor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/probe"
)

// A container of a pod is restarted within its task, with a growing delay. A crash loop that outlasts
// that fails the task, so that managers fail the deploy, keep the history and try a new container.
const (
	stableTime    = 10 * time.Second // longer than the default monitor period of updates
	maxRestarts   = 5                // within restartWindow
	restartWindow = 10 * time.Minute
)

// mayRestart reports whether m, which has just ended, is started again.
func (t *task) mayRestart(m *member, now time.Time) bool {
	c, desired := m.container, m.task.Desired
	switch {
	case !t.pod || m.role == roleInit || m.role == rolePause || m.fenced:
		return false
	case desired != taskstate.Running && (desired != taskstate.Complete || !m.early):
		return false
	case c == nil || c.State != engine.Exited || t.pause != nil && !running(t.pause.container):
		return false
	case !m.watched || c.EngineStopping: // after a reboot, the files of the task are gone
		return false
	case !m.restartAt.IsZero():
		return true
	case len(m.recentRestarts(now)) >= maxRestarts:
		return slices.ContainsFunc(t.members, (*member).inFirstStart) // m may be waiting for it
	}
	// The only container of a new task waits for no other, and has no data to lose.
	return t.pause != nil || m.stable(now) || len(m.restarts) > 0
}

func (m *member) recentRestarts(now time.Time) []time.Time {
	return slices.DeleteFunc(slices.Clone(m.restarts), func(at time.Time) bool { return now.Sub(at) >= restartWindow })
}

func (m *member) inFirstStart() bool {
	return running(m.container) && m.status.State == taskstate.Starting && len(m.restarts) == 0
}

// stable reports whether both the container and its task were ready long enough ago.
func (m *member) stable(now time.Time) bool {
	old := func(s taskstate.Status) bool { return s.State == taskstate.Running && now.Sub(s.At) >= stableTime }
	return old(m.status) && old(m.owner.status)
}

// restart starts a container again once its delay has passed. ended is its final status.
func (e *Executor) restart(ctx context.Context, m *member, ended taskstate.Status) {
	if m.restartAt.IsZero() {
		e.scheduleRestart(m, ended)
	}
	if time.Now().Before(m.restartAt) {
		return
	}
	m.restartAt = time.Time{}
	e.launch(ctx, m, start)
}

// scheduleRestart resets the hooks and probes. The delays are 0, 1, 3, 7, 15 and then 31 s.
func (e *Executor) scheduleRestart(m *member, ended taskstate.Status) {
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
	count := cmp.Or(m.owner.restarted, &taskstate.Restart{}).Count + 1
	m.owner.restarted = &taskstate.Restart{Count: count, Container: m.name, Reason: ended.Reason, ExitCode: ended.ExitCode, Err: ended.Err}
	m.owner.restarted.History = m.owner.status.History()
	m.restarts = append(m.recentRestarts(now), now)
	m.restartAt = now.Add(time.Second<<min(len(m.restarts)-1, maxRestarts) - time.Second)
	if !m.stable(now) { // an update must not continue between two crashes
		m.readyAfter = m.restartAt.Add(stableTime)
	}
	for _, at := range []time.Time{m.restartAt, m.readyAfter} {
		if at.After(now) {
			time.AfterFunc(at.Sub(now), func() { e.inbox.touch(m.memberKey) })
		}
	}
	m.stopProbes()
	m.prober, m.probed, m.greeted, m.parted, m.unhealthy = nil, probe.Status{}, false, false, false
	e.setStatus(m, taskstate.Status{State: taskstate.Starting, At: now, Message: "starting", ContainerID: m.id})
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
