package executor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/internal/taskstate"
	"shoal/worker/engine"
)

// restrict holds back a step that must wait for other members.
func (t *task) restrict(m *member, s step) step {
	switch {
	case s.op == prepare && m != t.main && t.main.container == nil, s.op == start && !t.mayStart(m):
		return step{status: m.status}
	case m == t.main && (s.op == clean || s.op == remove || s.op == forget) && !t.stopped():
		return step{status: s.status}
	}
	return s
}

func (t *task) mayStart(m *member) bool {
	switch {
	case slices.ContainsFunc(t.members, func(m *member) bool { return m.status.State < taskstate.Ready }):
		return false
	case m.role == roleSidecar:
		return running(t.main.container)
	}
	return t.current() == m
}

// current returns the init container whose turn it is, or the main container after the last.
// One that a later container has followed is complete, even if it has been pruned since.
func (t *task) current() *member {
	if t.status.State == taskstate.Running {
		return t.main
	}
	last := slices.Index(t.members, t.main)
	for i := last; i >= 0; i-- {
		switch m := t.members[i]; {
		case m != t.main && m.status.State == taskstate.Complete:
			return t.members[i+1]
		case m.container != nil && m.container.State != engine.Created:
			return m
		}
	}
	return t.members[0]
}

// stopped reports whether no container runs or may still start.
func (t *task) stopped() bool {
	return !slices.ContainsFunc(t.members, func(m *member) bool {
		return !m.status.State.Terminal() || running(m.container) || m.stale || m.busy == look || m.busy == start
	})
}

// conclude ends the task if one of its containers has ended it.
func (t *task) conclude(now time.Time) {
	if t.single() || t.outcome != nil || t.main.task.Desired >= taskstate.Shutdown || t.status.State.Terminal() {
		return
	}
	cause := t.cause()
	switch {
	case cause == nil, cause != t.main && t.looking():
		return
	case cause.role == roleSidecar && !t.suspect:
		t.suspect, t.main.stale, t.changed = true, true, true
		return
	}
	s := cause.status
	if cause != t.main {
		s.Reason = cmp.Or(s.Reason, taskstate.ReasonError)
		s.Container, s.Err = cause.name, cause.String()+": "+cmp.Or(strings.TrimPrefix(s.Err, "task: "), "exited with code 0")
		if s.State != taskstate.Shutdown { // see interrupted
			s.State = max(s.State, taskstate.Failed)
		}
	}
	t.outcome, t.changed = &s, true
	t.update(t.main.task, now)
}

// cause returns the container that has ended the task, or nil.
func (t *task) cause() *member {
	if t.main.status.State.Terminal() {
		return t.main
	}
	for _, m := range t.members[slices.Index(t.members, t.current()):] {
		if m.status.State.Terminal() && !t.finished(m) {
			return m
		}
	}
	return nil
}

// finished reports whether m has exited successfully, and is allowed to.
func (t *task) finished(m *member) bool {
	return m.status.State == taskstate.Complete && (m.role == roleInit || t.main.task.Desired == taskstate.Complete)
}

// combine returns the status of the task. It ends only when all containers have stopped.
func (t *task) combine() taskstate.Status {
	s := t.main.status
	switch ended := t.outcome; {
	case ended != nil && t.stopped():
		s.State, s.Message, s.Err, s.ExitCode, s.Container = ended.State, ended.Message, ended.Err, ended.ExitCode, ended.Container
		s.Reason = ended.Reason
		return s
	case ended != nil && slices.ContainsFunc(t.members, func(m *member) bool { return running(m.container) }):
		s = t.status
		s.Stopping, s.Message = true, "stopping the remaining containers"
		s.Reason, s.Err, s.ExitCode, s.Container = ended.Reason, ended.Err, ended.ExitCode, ended.Container
		if s.State == taskstate.Running {
			s.NotReady = cmp.Or(ended.Err, "the main container has exited")
		}
		return s
	case t.stopped():
		return s
	case ended != nil || t.suspect || t.main.task.Desired >= taskstate.Shutdown:
		return t.status
	}
	return t.progress(s)
}

// progress corrects the status of the main container for the members that the task waits for.
func (t *task) progress(s taskstate.Status) taskstate.Status {
	m := t.awaited(s)
	if m == nil {
		return s
	}
	own := m.status
	s.Container, s.Reason = m.name, own.Reason
	if own.Err != "" {
		s.Err = m.String() + ": " + own.Err
	}
	switch {
	case own.State < taskstate.Ready:
		s.State, s.Message = taskstate.Preparing, "preparing "+m.String()
	case m.role == roleInit:
		s.State = taskstate.Starting
		s.Message = fmt.Sprintf("running %s (%d of %d)", m, slices.Index(t.members, m)+1, slices.Index(t.members, t.main))
	case own.State < taskstate.Running:
		s.State, s.Message, s.NotReady = taskstate.Starting, m.String()+": "+cmp.Or(own.Message, "starting"), ""
	default:
		s.NotReady = m.String() + ": " + own.NotReady
	}
	return s
}

// awaited returns the init container or sidecar that keeps the task from being ready, or nil.
func (t *task) awaited(main taskstate.Status) *member {
	if main.State < taskstate.Ready {
		return nil
	}
	if i := slices.IndexFunc(t.members, func(m *member) bool { return m.status.State < taskstate.Ready }); i >= 0 {
		return t.members[i]
	}
	if m := t.current(); m != t.main && m.status.State >= taskstate.Starting {
		return m
	}
	if main.State != taskstate.Running {
		return nil
	}
	sidecars := t.members[slices.Index(t.members, t.main)+1:]
	i := slices.IndexFunc(sidecars, func(m *member) bool { return m.status.State < taskstate.Running })
	if i < 0 && main.NotReady == "" {
		i = slices.IndexFunc(sidecars, func(m *member) bool { return m.status.NotReady != "" })
	}
	if i < 0 {
		return nil
	}
	return sidecars[i]
}
