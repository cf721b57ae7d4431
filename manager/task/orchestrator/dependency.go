package orchestrator

import (
	"cmp"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/depend"
	"shoal/raftstore/state"
)

// awaitDependency waits for the services that t depends on.
func (p *planner) awaitDependency(s *slot, t *state.Task) Wait {
	if len(p.svc.DependsOn) == 0 {
		return Wait{}
	}
	start := depend.Anew
	switch {
	case p.dirty(t), p.inOldSet(t):
		start = depend.Again
	case p.svc.RoleOf(t) == rollout.Candidate:
		start = depend.Instead
	case slices.ContainsFunc(s.tasks, func(o *state.Task) bool {
		return wanted(o) && o.Status.State == taskstate.Running && p.dirty(o) && !p.view.NodeGone(o.NodeID)
	}):
		start = depend.Instead
	}
	if missing := p.dependency(start); missing != nil {
		return Wait{Reason: WaitDependency, Dependency: missing}
	}
	return Wait{}
}

// dependency returns the first dependency that is not ready for this kind of start, or nil.
func (p *planner) dependency(start depend.Start) *depend.Wait {
	cached := &p.dependencies[start]
	if !cached.known {
		cached.wait, cached.known = depend.Next(p.view, p.svc, start, p.born, p.now), true
	}
	if cached.wait != nil {
		p.wake(cached.wait.Until)
	}
	return cached.wait
}

type cachedDependency struct {
	wait  *depend.Wait
	known bool
}

// follow makes a task that starts before the one whose place it takes has
// stopped: at once, unless the service has to wait for another one, or for its data.
func (p *planner) follow(s *slot, revision uint64, why cause) *state.Task {
	next := p.create(s, revision, taskstate.Ready, why)
	if cmp.Or(p.awaitDependency(s, next), p.awaitRestore(s, next), p.awaitSnapshot(s, next)).Reason == NoWait {
		next.Desired = taskstate.Running
	}
	return next
}

// dependents adds the services that may have waited for what happened.
func dependents(v *state.View, e state.Event, ids map[string]bool) {
	on := func(s *state.Service) {
		if s == nil {
			return
		}
		for d := range v.Dependents(s.Spec.Name) {
			ids[d.ID] = true
		}
	}
	switch o := e.Object().(type) {
	case *state.Service:
		on(o)
	case *state.Job:
		on(v.Service(o.ServiceID))
	case *state.Task:
		if e.Old != nil && e.New != nil && further(e.Old.(*state.Task), o) {
			on(v.Service(o.ServiceID))
		}
	case *state.Node:
		if o.Status.State != swarm.NodeStateReady || e.Old != nil && e.Old.(*state.Node).Status == o.Status {
			return
		}
		for t := range v.TasksOfNode(o.ID) {
			on(v.Service(t.ServiceID))
		}
	}
}

// further reports whether a task has come to a point that others may wait for.
func further(before, after *state.Task) bool {
	a, b := before.Status, after.Status
	return a.State != b.State && (b.State == taskstate.Running || b.State == taskstate.Complete) || a.PID == 0 && b.PID != 0 ||
		!a.Available() && b.Available() || a.Provisional && !b.Provisional ||
		before.Slot == 0 && wanted(before) && !wanted(after) // a global service may have no eligible node left
}
