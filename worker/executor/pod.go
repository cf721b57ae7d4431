package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/assignment"
	"shoal/internal/taskstate"
	"shoal/worker/engine"
)

// messageStopping marks the status of a task that has ended except for some of its containers.
// That status carries the outcome, so that it survives a restart of the daemon.
const messageStopping = "stopping the remaining containers"

// pod coordinates a task that has init containers or sidecars. Each of its containers is an
// entry of Executor.tasks with a status of its own. The pod delays their steps, ends them
// together, and reports one status for all.
type pod struct {
	members []*task // in the order in which they start: init containers, main, sidecars
	main    *task
	status  taskstate.Status  // as last reported
	outcome *taskstate.Status // set once a container has ended the task
	suspect bool              // a sidecar has ended, perhaps because the main container has
	changed bool              // the members must be advanced again
}

// addMembers creates the pod of a new task, if it needs one.
func (e *Executor) addMembers(main *task, a assignment.Task) {
	if a.Spec == nil || a.Spec.Run == nil || a.Spec.Task.ContainerSpec == nil || len(a.Spec.Run.InitContainers)+len(a.Spec.Run.Sidecars) == 0 {
		return
	}
	p := &pod{main: main, status: a.Status}
	add := func(m member, own assignment.Task) {
		own.Status = p.resume(m)
		t := newTask(own)
		t.member, t.pod, t.stale = m, p, a.Status.State >= taskstate.Preparing || t.stale
		e.tasks[own.ID], p.members = t, append(p.members, t)
	}
	for _, c := range a.Spec.Run.InitContainers {
		add(member{roleInit, c.Name}, memberTask(a, &c, roleInit))
	}
	main.pod, main.status, main.stale = p, p.resume(member{}), a.Status.State >= taskstate.Preparing || main.stale
	p.members = append(p.members, main)
	for _, c := range a.Spec.Run.Sidecars {
		add(member{roleSidecar, c.Name}, memberTask(a, &c, roleSidecar))
	}
	if s := a.Status; s.Message == messageStopping && !s.State.Terminal() {
		if s.State, s.Message = taskstate.Complete, "finished"; s.Err != "" {
			s.State, s.Message = taskstate.Failed, "started"
		}
		p.outcome = &s
	}
}

// resume derives the first status of a container from that of the task.
func (p *pod) resume(m member) taskstate.Status {
	s := p.status
	if m.role != roleMain {
		own := taskstate.Status{State: s.State, At: s.At}
		if s.Container == m.name {
			own.NotReady = strings.TrimPrefix(s.NotReady, m.String()+": ")
		}
		return own
	}
	if s.Container != "" && !s.State.Terminal() {
		if s.Message, s.Err, s.NotReady, s.Container = "starting", "", "", ""; s.State == taskstate.Running {
			s.Message = "started"
		}
	}
	return s
}

// reported returns the status that the managers should have.
func (t *task) reported() taskstate.Status {
	if t.pod != nil {
		return t.pod.status
	}
	return t.status
}

// update passes the main container's assignment on to the other members.
func (p *pod) update(now time.Time) (changed bool) {
	a := p.main.task
	if a.Status.State.Terminal() && a.Status.State > p.status.State {
		p.status = a.Status // the managers have given it up
	}
	if p.outcome != nil && a.Desired < taskstate.Shutdown {
		a.Desired = taskstate.Shutdown
		changed = p.main.update(a, now)
	}
	inits := a.Spec.Run.InitContainers
	for i, t := range p.members {
		switch t.role {
		case roleInit:
			changed = t.update(memberTask(a, &inits[i], t.role), now) || changed
		case roleSidecar:
			changed = t.update(memberTask(a, &a.Spec.Run.Sidecars[i-len(inits)-1], t.role), now) || changed
		case roleMain:
		}
		if a.Desired >= taskstate.Shutdown && (p.outcome != nil || p.status.State != taskstate.Running) {
			t.stopBy = now // there is no traffic to wait for
		}
	}
	return changed
}

// advancePod advances all members, and reports the status of the task.
func (e *Executor) advancePod(ctx context.Context, p *pod) {
	for p.changed = true; p.changed; {
		p.changed = false
		for _, t := range p.members {
			e.advance(ctx, t)
		}
		p.conclude(time.Now())
	}
	e.publishSidecars(p)
	if p.status.State.Terminal() || slices.ContainsFunc(p.members, func(t *task) bool { return t.busy == look }) {
		return
	}
	s := p.combine()
	if s.State > p.status.State {
		s.At = time.Now()
	} else {
		s.State, s.At = p.status.State, p.status.At
	}
	if !same(p.status, s) {
		p.status = s
		e.cfg.Report(p.main.task.ID, s)
	}
}

// restrict holds back a step that must wait for other members.
func (p *pod) restrict(t *task, s step) step {
	switch {
	case s.op == prepare && t != p.main && p.main.container == nil, s.op == start && !p.mayStart(t):
		return step{status: t.status}
	case t == p.main && (s.op == clean || s.op == remove || s.op == forget) && !p.stopped():
		return step{status: s.status}
	}
	return s
}

func (p *pod) mayStart(t *task) bool {
	switch {
	case slices.ContainsFunc(p.members, func(m *task) bool { return m.status.State < taskstate.Ready }):
		return false
	case t.role == roleSidecar:
		return running(p.main.container)
	}
	return p.current() == t
}

// current returns the init container whose turn it is, or the main container after the last.
// One that a later container has followed is complete, even if it has been pruned since.
func (p *pod) current() *task {
	if p.status.State == taskstate.Running {
		return p.main
	}
	last := slices.Index(p.members, p.main)
	for i := last; i >= 0; i-- {
		switch t := p.members[i]; {
		case t != p.main && t.status.State == taskstate.Complete:
			return p.members[i+1]
		case t.container != nil && t.container.State != engine.Created:
			return t
		}
	}
	return p.members[0]
}

// stopped reports whether no container runs or may still start.
func (p *pod) stopped() bool {
	return !slices.ContainsFunc(p.members, func(t *task) bool {
		return !t.status.State.Terminal() || running(t.container) || t.stale || t.busy == look || t.busy == start
	})
}

// conclude ends the task if one of its containers has ended it.
func (p *pod) conclude(now time.Time) {
	if p.outcome != nil || p.main.task.Desired >= taskstate.Shutdown || p.status.State.Terminal() {
		return
	}
	cause := p.cause()
	switch {
	case cause == nil, cause != p.main && slices.ContainsFunc(p.members, func(t *task) bool { return t.busy == look }):
		return
	case cause.role == roleSidecar && !p.suspect:
		p.suspect, p.main.stale, p.changed = true, true, true
		return
	}
	s := cause.status
	if cause != p.main {
		s.Container, s.Err = cause.name, cause.String()+": "+cmp.Or(strings.TrimPrefix(s.Err, "task: "), "exited with code 0")
		if s.State != taskstate.Shutdown { // see interrupted
			s.State = max(s.State, taskstate.Failed)
		}
	}
	p.outcome, p.changed = &s, true
	p.update(now)
}

// cause returns the container that has ended the task, or nil.
func (p *pod) cause() *task {
	if p.main.status.State.Terminal() {
		return p.main
	}
	for _, t := range p.members[slices.Index(p.members, p.current()):] {
		if t.status.State.Terminal() && !p.finished(t) {
			return t
		}
	}
	return nil
}

// finished reports whether t has exited successfully, and is allowed to.
func (p *pod) finished(t *task) bool {
	return t.status.State == taskstate.Complete && (t.role == roleInit || p.main.task.Desired == taskstate.Complete)
}

// combine returns the status of the task. It ends only when all containers have stopped.
func (p *pod) combine() taskstate.Status {
	s := p.main.status
	switch ended := p.outcome; {
	case ended != nil && p.stopped():
		s.State, s.Message, s.Err, s.ExitCode, s.Container = ended.State, ended.Message, ended.Err, ended.ExitCode, ended.Container
		return s
	case ended != nil && slices.ContainsFunc(p.members, func(t *task) bool { return running(t.container) }):
		s = p.status
		s.Message, s.Err, s.ExitCode, s.Container = messageStopping, ended.Err, ended.ExitCode, ended.Container
		if s.State == taskstate.Running {
			s.NotReady = cmp.Or(ended.Err, "the main container has exited")
		}
		return s
	case p.stopped():
		return s
	case ended != nil || p.suspect || p.main.task.Desired >= taskstate.Shutdown:
		return p.status
	}
	return p.progress(s)
}

// progress corrects the status of the main container for the members that the task waits for.
func (p *pod) progress(s taskstate.Status) taskstate.Status {
	t := p.awaited(s)
	if t == nil {
		return s
	}
	own := t.status
	if s.Container = t.name; own.Err != "" {
		s.Err = t.String() + ": " + own.Err
	}
	switch {
	case own.State < taskstate.Ready:
		s.State, s.Message = taskstate.Preparing, "preparing "+t.String()
	case t.role == roleInit:
		s.State = taskstate.Starting
		s.Message = fmt.Sprintf("running %s (%d of %d)", t, slices.Index(p.members, t)+1, slices.Index(p.members, p.main))
	case own.State < taskstate.Running:
		s.State, s.Message, s.NotReady = taskstate.Starting, t.String()+": "+cmp.Or(own.Message, "starting"), ""
	default:
		s.NotReady = t.String() + ": " + own.NotReady
	}
	return s
}

// awaited returns the init container or sidecar that keeps the task from being ready, or nil.
func (p *pod) awaited(main taskstate.Status) *task {
	if main.State < taskstate.Ready {
		return nil
	}
	if i := slices.IndexFunc(p.members, func(t *task) bool { return t.status.State < taskstate.Ready }); i >= 0 {
		return p.members[i]
	}
	if t := p.current(); t != p.main && t.status.State >= taskstate.Starting {
		return t
	}
	if main.State != taskstate.Running {
		return nil
	}
	sidecars := p.members[slices.Index(p.members, p.main)+1:]
	i := slices.IndexFunc(sidecars, func(t *task) bool { return t.status.State < taskstate.Running })
	if i < 0 && main.NotReady == "" {
		i = slices.IndexFunc(sidecars, func(t *task) bool { return t.status.NotReady != "" })
	}
	if i < 0 {
		return nil
	}
	return sidecars[i]
}
