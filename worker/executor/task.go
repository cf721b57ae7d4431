package executor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
)

// task is a task with its containers, or a container without a task that is being removed.
// It orders the steps of its containers, ends them together, and has one status for all.
type task struct {
	members []*member // in the order in which they start: pause, init containers and early sidecars, main, sidecars
	main    *member
	pause   *member // nil: the main container holds the network
	pod     bool    // see runspec.Spec.Pod

	desired  taskstate.State // by the managers; that of the members also rises with an outcome
	assigned bool            // false: forget it when its containers are gone
	turn     chan struct{}   // closed once this node may pull the images
	released bool            // it is closed

	status       taskstate.Status   // as last reported
	outcome      *taskstate.Status  // set once one of several containers has ended the task
	lastRestart  *taskstate.Status  // why a container was last restarted
	restarted    *taskstate.Restart // the same, for the failure history
	suspect      bool               // a sidecar has ended, perhaps because the main container has
	changed      bool               // the members must be advanced again
	storage      *taskstate.Storage // where the main container has data
	storageCheck *storageCheck      // set while the main container runs with a writable mount

	planned     *plannedRestart // see restartLocally
	restartedAt time.Time       // zero unless this daemon has restarted it
}

// newTask continues from the assigned status, which may be that of an earlier daemon.
func newTask(a assignment.Task) *task {
	a.Status = unpublished(a.Status)
	t := &task{status: a.Status, restarted: a.Status.Restart, storage: a.Status.Storage, turn: make(chan struct{})}
	var run runspec.Spec
	if a.Spec != nil && a.Spec.Task.ContainerSpec != nil {
		run = hooksOf(a)
	}
	t.addMembers(a, run)
	if t.single() {
		return t
	}
	for _, m := range t.members {
		m.stale = m.stale || a.Status.State == taskstate.Preparing
	}
	if s := a.Status; s.Stopping && !s.State.Terminal() {
		s.State, s.Message = taskstate.Complete, "finished"
		if s.Err != "" {
			s.State, s.Message = taskstate.Failed, "started"
		}
		t.outcome = &s
	}
	return t
}

func (t *task) addMembers(a assignment.Task, run runspec.Spec) {
	if needsPause(run) {
		t.pause = t.add(a, rolePause, &runspec.Container{Name: pauseName})
	}
	for _, c := range run.InitContainers {
		t.add(a, roleInit, &c)
	}
	t.main = t.add(a, roleMain, nil)
	t.main.files = hasFiles(a) // of an earlier life
	t.pod = run.Pod
	for _, c := range run.Sidecars {
		m := t.add(a, roleSidecar, &c)
		m.early = t.pod && slices.Contains(run.StartOrder, c.Name)
	}
	if t.pod {
		first := slices.Concat([]string{pauseName}, run.StartOrder)
		slices.Reverse(first) // the others have the index -1
		slices.SortStableFunc(t.members, func(a, b *member) int { return slices.Index(first, b.name) - slices.Index(first, a.name) })
	}
}

// single reports whether the status of the main container is that of the task.
func (t *task) single() bool { return len(t.members) == 1 && !t.pod }

// add appends a container, and derives its first status from that of the task.
func (t *task) add(a assignment.Task, r role, spec *runspec.Container) *member {
	m := &member{owner: t, role: r, spec: spec, wait: backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}}
	s := a.Status
	s.Stopping = false
	switch {
	case r != roleMain:
		m.name, s = spec.Name, taskstate.Status{State: s.State, At: s.At, Provisional: s.Provisional, UpdateLast: s.UpdateLast}
		if a.Status.Container == m.name && a.Status.NotReady != "" {
			s.Reason, s.NotReady = a.Status.Reason, strings.TrimPrefix(a.Status.NotReady, m.String()+": ")
		}
	case s.Container != "" && !s.State.Terminal():
		s.Reason, s.Message, s.Err, s.NotReady, s.Container = taskstate.NoReason, "starting", "", "", ""
		if s.State == taskstate.Running {
			s.Message = "started"
		}
	}
	m.taskID, m.task.ID, m.status, m.id = a.ID, a.ID, s, s.ContainerID
	// A task that is new here too has no container: if it has one after all,
	// creating it finds that out.
	m.stale = s.State > taskstate.Preparing || a.Desired >= taskstate.Shutdown
	// What an earlier daemon did not live to see the end of is run again.
	m.greeted = s.State >= taskstate.Running || s.PID != 0
	t.members = append(t.members, m)
	return m
}

// update takes a newer assignment and reports whether it changes anything.
// What is desired never goes back, whatever an outdated manager says.
func (t *task) update(a assignment.Task, now time.Time) bool {
	old := t.main.task
	a.Desired, a.Withdrawn, a.Spec = max(a.Desired, old.Desired), a.Withdrawn || old.Withdrawn, cmp.Or(a.Spec, old.Spec)
	if a.Requests == nil {
		a.Requests = old.Requests
	}
	a.CheckEarly = a.CheckEarly || old.CheckEarly // the task that it replaces may be gone
	if t.isRestartedLocally() {
		a = t.adaptRestarted(a)
	}
	if t.outcome != nil {
		a.Desired = max(a.Desired, taskstate.Shutdown)
	}
	if !a.Hold && !t.released { // never taken back: a pull that goes on is not broken off
		close(t.turn)
		t.released = true
	}
	if a.Status.State.Terminal() && a.Status.State > t.status.State {
		t.status = a.Status // the managers have given it up
	}
	changed := !t.assigned
	t.assigned = true
	for _, m := range t.members {
		changed = m.update(m.share(a), now) || changed
	}
	if a.Desired >= taskstate.Shutdown && (t.outcome != nil || t.status.State != taskstate.Running) {
		t.stopNow(now)
	}
	return changed
}

// stopNow lets the containers stop without waiting for traffic to end.
func (t *task) stopNow(now time.Time) {
	for _, m := range t.members {
		m.stopBy = now
	}
}

// advance takes the steps that the containers of t need, up to those that have to be waited for.
func (e *Executor) advance(ctx context.Context, t *task) {
	gone := false
	for t.changed = true; t.changed; {
		t.changed, gone = false, true
		for _, m := range t.members {
			gone = e.advanceMember(ctx, m) && gone
		}
		t.conclude(time.Now())
	}
	if gone && !t.assigned {
		delete(e.tasks, t.main.taskID)
	}
	e.publishSidecars(t)
	e.syncStorageCheck(ctx, t)
	if t.single() || t.status.State.Terminal() || t.looking() {
		return
	}
	s := t.combine()
	if s.State > t.status.State {
		s.At = time.Now()
	} else {
		s.State, s.At = t.status.State, t.status.At
	}
	s.CrashLoop = s.State == taskstate.Failed && slices.ContainsFunc(t.members, func(m *member) bool { return len(m.restarts) >= maxRestarts })
	e.report(t, s)
}

// looking reports whether a container is being inspected, so that its status may be out of date.
func (t *task) looking() bool {
	return slices.ContainsFunc(t.members, func(m *member) bool { return m.busy == look })
}

// advanceMember advances one container, and reports whether nothing is left of it.
func (e *Executor) advanceMember(ctx context.Context, m *member) (gone bool) {
	for m.busy == none {
		if m.failed {
			m.failed = false
			e.launch(ctx, m, pause)
			return false
		}
		e.syncProbes(ctx, m)
		e.syncHealthCheck(ctx, m)
		e.syncPortCheck(ctx, m)
		e.reportOOMKills(m)
		s := m.owner.restrict(m, next(m.known, time.Now()))
		if s.status.State.Terminal() && m.owner.mayRestart(m, time.Now()) {
			e.restart(ctx, m, s.status)
			return false
		}
		changed := e.setStatus(m, s.status)
		switch {
		case s.op == forget:
			m.stopProbes()
			return true
		case s.op != none:
			e.launch(ctx, m, s.op)
		case !changed:
			e.wakeAt(m, s.again)
			return false
		}
	}
	return false
}

// wakeAt has a container looked at again by then, whatever happens before.
func (e *Executor) wakeAt(m *member, then time.Time) {
	if !then.IsZero() && m.alarm == nil {
		m.alarm = time.AfterFunc(time.Until(then), func() { e.inbox.touch(m.memberKey) })
	}
}

// setStatus records the status of a container, and reports whether it says anything new.
func (e *Executor) setStatus(m *member, s taskstate.Status) bool {
	if same(m.status, s) {
		return false
	}
	if s.State != m.status.State {
		e.log.Debug("task moves", "task", m.qualified(), "from", m.status.State, "to", s.State, "error", s.Err)
	}
	m.status, m.owner.changed = s, true
	if m.owner.single() {
		e.report(m.owner, s)
	}
	return true
}

// report tells of a status, if it says anything new.
func (e *Executor) report(t *task, s taskstate.Status) {
	s.Restart = t.restarted
	s.OOMKills = t.status.OOMKills
	if !same(t.status, s) || s.Restart != t.status.Restart && !t.status.State.Terminal() {
		t.status = s
		e.cfg.Report(t.main.taskID, t.published())
	}
}
