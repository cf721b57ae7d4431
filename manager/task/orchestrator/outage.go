package orchestrator

import (
	"slices"
	"time"

	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// A task on a node that is down is told to stop only once its replacement has a node. Until then the
// replacement may not start, and it is removed if the node returns. See state.View.Stranded.

// jobWait is how long a job waits for a stranded task that no other node can replace.
const jobWait = time.Minute

// isStranded reports whether only the outage of its node keeps t from running. Leases have their own rule: see lost.
func (p *planner) isStranded(t *state.Task) bool {
	if !p.view.Stranded(t) || t.Leased() || binding.Evicted(p.view, t) {
		return false
	}
	n := p.view.Node(t.NodeID)
	return disruption.Eviction(n, p.svc) == "" && constraint.MatchAll(p.constraintsOf(t.Revision), n.Facts())
}

// waitsUntil reports whether a time is still to come, and asks for another plan then.
func (p *planner) waitsUntil(at time.Time) bool {
	if !p.now.Before(at) {
		return false
	}
	p.wake(at)
	return true
}

// waitsForNode reports whether a stranded task is still within the replace_after of its service.
func (p *planner) waitsForNode(t *state.Task) bool { return p.waitsUntil(p.view.ReplaceAt(t)) }

// givesUp reports whether a stranded task that cannot be replaced must stop, so that its job can end.
func (p *planner) givesUp(t *state.Task) bool {
	return converge.IsJob(&p.svc.Spec) && !p.waitsUntil(p.view.Node(t.NodeID).DownSince.Add(jobWait))
}

// settleStranded creates the replacement of a stranded task, and stops the task once that takes its place.
func (p *planner) settleStranded(s *slot, t *state.Task) {
	hasOther := false
	for _, o := range s.tasks {
		if o.ID == t.ID || !wanted(o) {
			continue
		}
		if !p.isReserve(o, t) || p.takesOver(o, t) {
			p.desire(s, t, taskstate.Shutdown)
			return
		}
		hasOther = true
	}
	switch {
	case hasOther, p.waitsForNode(t):
	case p.anotherWanted(s):
		next := p.create(s, p.successorRevision(t), taskstate.Ready, causeRestart)
		if next.Revision == t.Revision {
			next.Restarts = t.AllRestarts()
		}
	case p.givesUp(t):
		p.desire(s, t, taskstate.Shutdown)
	}
}

// isReserve reports whether next is a replacement for t that has not been allowed to start.
// Revisions differ without an update, for example after the service was scaled.
func (p *planner) isReserve(next, t *state.Task) bool {
	hasSameSpec := next.Revision == t.Revision && !t.Outdated
	isEquivalent := hasSameSpec || !p.dirty(t) && !p.dirty(next)
	return next.Desired == taskstate.Ready && isEquivalent && !next.Status.State.Terminal()
}

// takesOver reports whether the reserve next has a place in which it replaces t for good. With a stable
// identity it could not start before t has stopped, so only the binding of its volumes is irreversible.
func (p *planner) takesOver(next, t *state.Task) bool {
	if next.NodeID == "" || next.NodeID == t.NodeID {
		return false
	}
	return len(next.Volumes) > 0 || p.view.NodeGone(t.NodeID) && !p.hasIdentity(t.Revision)
}

// settleReturn removes the reserve of a task whose node has returned.
func (p *planner) settleReturn(s *slot) {
	if len(s.tasks) < 2 {
		return // nearly all slots
	}
	i := slices.IndexFunc(s.tasks, func(t *state.Task) bool {
		return wanted(t) && t.Status.State >= taskstate.Starting && !p.view.NodeGone(t.NodeID) && !p.lost(s, t)
	})
	if i < 0 {
		return
	}
	t := s.tasks[i]
	for _, next := range slices.Clone(s.tasks[i+1:]) {
		switch {
		case !p.isReserve(next, t):
		case t.Status.State.Terminal(), p.takesOver(next, t):
			p.desire(s, t, taskstate.Shutdown)
		default:
			p.desire(s, next, taskstate.Remove)
		}
	}
}

// awaitStranded holds a reserve back while the task that it would replace may still return.
func (p *planner) awaitStranded(s *slot, t *state.Task) Wait {
	return s.awaitTask(WaitPrevious, t, p.view.Stranded)
}

// keepsGlobal reports whether a task of a global service or job stays on its node although that is down.
func (p *planner) keepsGlobal(t *state.Task) bool {
	return p.isStranded(t) && !p.dirty(t) && (p.waitsForNode(t) || !p.givesUp(t))
}

// resume replaces a task that has ended in an outage, if a lost task would have been replaced:
// without a delay, and not counted as an attempt.
func (p *planner) resume(s *slot, t *state.Task) (isReplaced bool) {
	lost := *t
	lost.Status.State = taskstate.Shutdown
	isWanted := p.restartWanted(&lost) || s.node != ""
	isGivenUp := t.Status.History() != nil && t.Status.State != taskstate.Complete && !p.restartWanted(t) // by its node
	if s.closed || !isWanted || isGivenUp {
		return false
	}
	p.desire(s, t, taskstate.Shutdown)
	next := p.succeed(s, p.successorRevision(t), causeRestart)
	if next.Revision == t.Revision {
		next.Restarts = t.AllRestarts()
	}
	return true
}

// placesReserve reports whether a change of a task gives the replacement of a stranded one its node.
func placesReserve(v *state.View, before, after *state.Task) bool {
	return after.Desired == taskstate.Ready && before.NodeID == "" && after.NodeID != "" && v.ReplacesStranded(after)
}
