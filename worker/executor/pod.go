package executor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// restrict holds back a step that must wait for other members.
func (t *task) restrict(m *member, s step) step {
	switch {
	case s.op == prepare && !t.mayPrepare(m), s.op == start && !t.mayStart(m), s.op == stop && !t.mayStop(m):
		return step{status: m.status}
	case m == t.main && (s.op == clean || s.op == remove || s.op == forget) && !t.stopped():
		return step{status: s.status}
	}
	return s
}

// mayPrepare waits for the pause container, whose ID the others need, and then for the main
// container, which creates the volumes.
func (t *task) mayPrepare(m *member) bool {
	return m == t.holder() || t.holder().container != nil && (m == t.main || t.main.container != nil)
}

// mayStop stops early sidecars and the pause container of an ending task last, in reverse order.
func (t *task) mayStop(m *member) bool {
	if m.task.Desired < taskstate.Shutdown || !m.early && m != t.pause {
		return true
	}
	later := t.members[slices.Index(t.members, m)+1:]
	return !slices.ContainsFunc(later, func(o *member) bool { return running(o.container) || o.stale || o.busy == look || o.busy == start })
}

// passed reports whether the container that follows m, which precedes the main one, may start.
func (m *member) passed() bool {
	if m.role == roleInit || !running(m.container) {
		return m.status.State == taskstate.Complete && m.owner.finished(m)
	}
	run := hooksOf(m.task)
	return (m.greeted || len(run.PostStart) == 0) && (run.Probes == nil || m.prober != nil && m.prober.Started())
}

func (t *task) mayStart(m *member) bool {
	switch {
	case slices.ContainsFunc(t.members, func(m *member) bool { return m.status.State < taskstate.Ready }):
		return false
	case m.role == roleSidecar && !m.early:
		return running(t.main.container) || len(t.main.restarts) > 0 || t.pod && t.finished(t.main)
	}
	return t.current() == m
}

// current returns the container whose turn it is to start, up to the main container.
// One that a later container has followed is complete, even if it has been pruned since.
func (t *task) current() *member {
	if t.status.State == taskstate.Running {
		return t.main
	}
	last := slices.Index(t.members, t.main)
	for i := last; i >= 0; i-- {
		switch m := t.members[i]; {
		case m != t.main && m.passed():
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
	case (cause.role == roleSidecar || cause == t.pause) && !t.suspect:
		t.suspect, t.main.stale, t.changed = true, true, true
		return
	}
	s := cause.status
	if cause != t.main {
		s.Reason = cmp.Or(s.Reason, taskstate.ReasonError)
		s.Container, s.Err = cause.name, cause.String()+": "+exitText(s)
		if s.State != taskstate.Shutdown { // see interrupted
			s.State = max(s.State, taskstate.Failed)
		}
	}
	t.outcome, t.changed = &s, true
	t.update(t.main.task, now)
}

// cause returns the container that has ended the task, or nil.
func (t *task) cause() *member {
	if t.main.status.State.Terminal() && !t.unfinished() {
		return t.main
	}
	current := slices.Index(t.members, t.current())
	for i, m := range t.members {
		if (i >= current || m.role != roleInit) && m.status.State.Terminal() && !t.finished(m) {
			return m
		}
	}
	return nil
}

// unfinished reports whether the main container of a pod's job has completed, but another that counts has not.
func (t *task) unfinished() bool {
	others := t.members[slices.Index(t.members, t.main)+1:]
	return t.pod && t.main.task.Job && t.main.status.State == taskstate.Complete &&
		slices.ContainsFunc(others, func(m *member) bool { return m.status.State != taskstate.Complete })
}

// finished reports whether m has exited successfully, and is allowed to.
func (t *task) finished(m *member) bool {
	return m.status.State == taskstate.Complete && (m.role == roleInit || t.main.task.Desired == taskstate.Complete)
}

// combine returns the status of the task. It ends only when all containers have stopped.
func (t *task) combine() taskstate.Status {
	s := t.main.status
	s.Ports, s.Addrs = t.holder().status.Ports, t.holder().status.Addrs
	switch ended := t.outcome; {
	case ended != nil && t.stopped():
		s.State, s.Message, s.Err, s.ExitCode, s.Container = ended.State, ended.Message, ended.Err, ended.ExitCode, ended.Container
		s.Reason = ended.Reason
		s.Provisional = ended.Provisional
		return s
	case ended != nil && slices.ContainsFunc(t.members, func(m *member) bool { return running(m.container) }):
		s = t.status
		s.Stopping, s.Message = true, "stopping the remaining containers"
		s.Reason, s.Err, s.ExitCode, s.Container = ended.Reason, ended.Err, ended.ExitCode, ended.Container
		if s.State == taskstate.Running {
			s.NotReady = cmp.Or(ended.Err, "the main container has exited")
		}
		return s
	case t.stopped() && t.unfinished():
		s.State, s.Message = taskstate.Shutdown, "shutdown"
		return s
	case t.stopped():
		return s
	case ended != nil || t.suspect || t.main.task.Desired >= taskstate.Shutdown:
		return t.status
	case t.unfinished():
		s.State, s.Message = taskstate.Running, "waiting for the other containers"
	}
	s.Provisional = slices.ContainsFunc(t.members, func(m *member) bool { return m.status.Provisional })
	s.UpdateLast = slices.ContainsFunc(t.members, func(m *member) bool { return m.status.UpdateLast })
	return t.withRestart(t.progress(s))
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
		inits := slices.DeleteFunc(slices.Clone(t.members), func(o *member) bool { return o.role != roleInit })
		s.Message = fmt.Sprintf("running %s (%d of %d)", m, slices.Index(inits, m)+1, len(inits))
	case own.State < taskstate.Running:
		s.State, s.Message, s.NotReady = taskstate.Starting, m.String()+": "+cmp.Or(own.Message, "starting"), ""
	default:
		s.NotReady = m.String() + ": " + own.NotReady
	}
	return s
}

// awaited returns the init container or sidecar that keeps the task from being ready, or nil.
func (t *task) awaited(main taskstate.Status) *member {
	if main.State < taskstate.Ready && t.mayPrepare(t.main) {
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
	sidecars := slices.DeleteFunc(slices.Clone(t.members), func(m *member) bool { return m.role != roleSidecar })
	i := slices.IndexFunc(sidecars, func(m *member) bool { return m.status.State < taskstate.Running })
	if i < 0 && main.NotReady == "" {
		i = slices.IndexFunc(sidecars, func(m *member) bool { return m.status.NotReady != "" })
	}
	if i < 0 {
		return nil
	}
	return sidecars[i]
}
