package orchestrator

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/restart"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// stopWait is the least that a successor waits for its predecessor to stop, as
// in Docker Swarm. See stopLimit.
const stopWait = time.Minute

// settle brings one slot to rest: ended and lost tasks get successors,
// successors start when they may, and what another task has replaced stops.
// Tasks that linger come last: what they do depends on what the others come to.
func (p *planner) settle(s *slot) {
	p.dropSuperseded(s)
	p.settleMoves(s)
	p.settleReturn(s)
	p.stopRejected(s)
	keep := p.keep(s)
	tasks := slices.Clone(s.tasks)
	for _, last := range []bool{false, true} {
		for _, t := range tasks {
			if wanted(t) && p.lingers(s, t) == last {
				p.settleTask(s, t, keep)
			}
		}
	}
}

// stopRejected stops the task whose responses have paused an update, once the old task beside it needs a
// replacement. It would count as that replacement, and serve nobody.
func (p *planner) stopRejected(s *slot) {
	needsReplacement := func(t *state.Task) bool {
		return wanted(t) && p.dirty(t) && (t.Status.State.Terminal() || p.lost(s, t))
	}
	if update.Paused(p.svc) && slices.ContainsFunc(s.tasks, needsReplacement) {
		p.desireAll(s, taskstate.Shutdown, func(t *state.Task) bool { return t.Status.Response != 0 && !p.dirty(t) })
	}
}

func (p *planner) settleTask(s *slot, t, keep *state.Task) {
	switch {
	case p.isStranded(t):
		p.settleStranded(s, t)
	case t != keep && p.redundant(s, t, keep):
		p.desire(s, t, taskstate.Shutdown)
	case t.Status.State.Terminal() && t.Status.State != taskstate.Orphaned:
		p.restart(s, t)
	case p.lingers(s, t):
		p.giveWay(s, t)
	case t.Status.State == taskstate.Orphaned || p.lost(s, t):
		if p.mayStop(s, t, nil) {
			p.move(s, t, keep)
		}
	case t.Desired == taskstate.Ready:
		p.start(s, t)
	}
}

// keep is the task that fills the slot, nil when there is none: an up to date
// one before others, then one that may stay where it is and yields to none, then
// the most advanced.
func (p *planner) keep(s *slot) (keep *state.Task) {
	rank := func(t *state.Task) taskstate.State {
		if t.Status.State.Terminal() {
			return taskstate.New
		}
		if t.Status.NotReady != "" {
			return taskstate.Starting
		}
		return t.Status.State
	}
	better := func(t *state.Task) bool {
		switch {
		case p.isStranded(t) != p.isStranded(keep): // settleStranded stops it in favor of the other
			return p.isStranded(keep)
		case p.dirty(t) != p.dirty(keep):
			return p.dirty(keep)
		case p.lost(s, t) != p.lost(s, keep):
			return p.lost(s, keep)
		case p.yields(s, t) != p.yields(s, keep):
			return p.yields(s, keep)
		}
		return rank(t) >= rank(keep)
	}
	for _, t := range s.tasks {
		if wanted(t) && (keep == nil || better(t)) {
			keep = t
		}
	}
	return keep
}

// redundant reports whether t can stop because keep fills the slot. One that
// serves stays while the new task of an update is not ready to take its place:
// with start-first, in a drain or a move, until that runs; with stop-first until its
// image is on its node and its container is made.
func (p *planner) redundant(s *slot, t, keep *state.Task) bool {
	switch {
	case !p.mayStop(s, t, keep):
		return false
	case p.dirty(t) == p.dirty(keep) && !p.lingers(s, t), t.Status.State.Terminal(), t.NodeID == "", p.view.NodeGone(t.NodeID),
		keep.Status.Available():
		return true
	case p.startsFirst(t), p.overlaps(t, keep), p.yields(s, t):
		return false
	}
	// The order was another when one that may run already was made.
	return t.Status.State < taskstate.Running || keep.Desired > taskstate.Ready ||
		p.checkStop(s, t, keep, true).Reason == NoWait && p.prepared(s, keep)
}

// prepared reports whether t only waits for its predecessor to stop: it is
// ready to start, or it cannot have an address while the other has one.
func (p *planner) prepared(s *slot, t *state.Task) bool {
	switch {
	case t.Status.State == taskstate.New:
		return t.Status.Reason == taskstate.ReasonNoAddress
	case binding.AwaitsRelease(t):
		return true
	case p.now.Before(t.StartAfter) || p.lost(s, t):
		return false
	}
	return t.Status.State >= taskstate.Ready && !t.Status.State.Terminal()
}

// startsFirst reports whether t's successor is to run before t stops: because
// the service says so, or whoever drains its node.
func (p *planner) startsFirst(t *state.Task) bool {
	n := p.view.Node(t.NodeID)
	asked := update.Config(p.svc).Order == swarm.UpdateOrderStartFirst || n != nil && n.StartFirst
	return asked && !p.exclusive(p.svc.Revision) && !p.exclusive(t.Revision) && !binding.Evicted(p.view, t)
}

// restart gives a task that has ended its successor, if the policy wants one.
func (p *planner) restart(s *slot, t *state.Task) {
	if p.view.EndedInOutage(t) && p.resume(s, t) {
		return
	}
	if restart.Early(t) && p.now.Before(t.StartAfter) {
		p.wake(t.StartAfter)
		return
	}
	p.desire(s, t, taskstate.Shutdown)
	revision := p.successorRevision(t)
	d := p.nextRestart(t, revision)
	if !d.Restart || s.closed {
		return
	}
	next := p.create(s, revision, taskstate.Ready, causeRestart)
	next.StartAfter, next.Restarts, next.Status.Err = d.StartAfter, d.Restarts, d.Reason
	p.start(s, next)
}

// move gives a task whose node is lost to it a successor elsewhere, unless the
// task that fills the slot is another: without delay, and not counted as an
// attempt.
func (p *planner) move(s *slot, t, keep *state.Task) {
	more := p.anotherWanted(s) || !s.closed && binding.Evicted(p.view, t)
	p.desire(s, t, taskstate.Shutdown)
	if !more || t != keep {
		return
	}
	next := p.succeed(s, p.successorRevision(t), causeRestart)
	if next.Revision != t.Revision {
		return
	}
	next.Restarts = t.AllRestarts()
	// The rest of a restart delay is dropped if a volume operation, such as a restore, may have removed its cause.
	if p.now.Before(t.StartAfter) && !binding.Evicted(p.view, t) {
		next.StartAfter, next.Desired = t.StartAfter, taskstate.Ready
		p.wake(t.StartAfter)
	}
}

// anotherWanted reports whether the slot may have a successor of its newest task.
func (p *planner) anotherWanted(s *slot) bool {
	return !s.closed && p.restartWanted(s.newest())
}

// lingers reports whether t serves until its successor does: it is moved, or its
// node is only being drained, and new tasks are to start before old ones stop.
func (p *planner) lingers(s *slot, t *state.Task) bool {
	if p.yields(s, t) {
		return true
	}
	if !t.Status.Available() || !p.startsFirst(t) || !p.lost(s, t) {
		return false
	}
	n := p.view.Node(t.NodeID)
	return n != nil && n.Status.State != swarm.NodeStateDown && constraint.MatchAll(p.constraintsOf(t.Revision), n.Facts())
}

// giveWay has a task that lingers succeeded by one that starts at once. It stops
// when that runs, or when nothing may follow any more: the node has to be left.
func (p *planner) giveWay(s *slot, t *state.Task) {
	heir := slices.ContainsFunc(s.tasks, func(o *state.Task) bool {
		stays := o.Status.State.Terminal() || !p.lost(s, o) // of one that has ended, it is the next that counts
		return o.ID != t.ID && wanted(o) && stays && (p.dirty(t) || !p.dirty(o))
	})
	switch {
	case heir:
	case !p.anotherWanted(s):
		if p.mayStop(s, t, nil) {
			p.desire(s, t, taskstate.Shutdown)
		}
	default:
		next := p.follow(s, p.successorRevision(t), causeRestart)
		if next.Revision == t.Revision {
			next.Restarts = t.AllRestarts()
		}
	}
}

// successorRevision is the revision of t's successor. Outdated tasks are
// replaced as they were: only an update moves a slot on, at its own pace.
func (p *planner) successorRevision(t *state.Task) uint64 {
	if p.dirty(t) && p.view.Revision(p.svc.ID, t.Revision) != nil {
		return t.Revision
	}
	return p.svc.Revision
}

// renew replaces the slot's outdated tasks by one of the service's revision.
func (p *planner) renew(s *slot) {
	if p.updatesStartFirst() {
		// One task serves until the new one does, and no more than one.
		serving := p.keep(s)
		for _, t := range slices.Clone(s.tasks) {
			if wanted(t) && t.Status.State == taskstate.Running && (serving.Status.State != taskstate.Running || !serving.Status.Available() && t.Status.Available()) {
				serving = t
			}
		}
		for _, t := range slices.Clone(s.tasks) {
			if wanted(t) && (t != serving || t.NodeID == "") {
				p.desire(s, t, taskstate.Shutdown)
			}
		}
		p.follow(s, p.svc.Revision, causeUpdate)
		return
	}
	// What serves does so until its successor is prepared: see redundant.
	for _, t := range slices.Clone(s.tasks) {
		if t.Status.State != taskstate.Running || p.view.NodeGone(t.NodeID) || p.lost(s, t) && p.mayStop(s, t, nil) {
			p.desire(s, t, taskstate.Shutdown)
		}
	}
	p.succeed(s, p.svc.Revision, causeUpdate)
}

// succeed makes a task that starts once those before it have stopped.
func (p *planner) succeed(s *slot, revision uint64, why cause) *state.Task {
	next := p.create(s, revision, taskstate.Ready, why)
	p.start(s, next)
	return next
}

// fill creates a task for an empty slot.
func (p *planner) fill(s *slot) {
	revision := p.targetRevision(s)
	p.releaseHold(s)
	p.succeed(s, revision, causeNew)
}

// start lets t run if all gates are open. Tasks of jobs run to completion.
func (p *planner) start(s *slot, t *state.Task) {
	switch {
	case p.checkStart(s, t).Reason != NoWait:
	case converge.IsJob(&p.svc.Spec):
		p.desire(s, t, taskstate.Complete)
	case slices.ContainsFunc(s.tasks, func(old *state.Task) bool { return p.overlaps(old, t) }):
		p.edit(s, t, func(t *state.Task) {
			t.Desired = taskstate.Running
			t.Overlaps = true
		})
	default:
		p.desire(s, t, taskstate.Running)
	}
}

// stopping reports whether t was asked to stop and may still be running.
func (p *planner) stopping(t *state.Task) bool { return !wanted(t) && p.live(t) }

// live reports whether t is on a node that is up, and has not ended.
func (p *planner) live(t *state.Task) bool {
	return t.Status.State >= taskstate.Assigned && !t.Status.State.Terminal() && !p.view.NodeGone(t.NodeID)
}

// stay is what decides whether a task may stay where it is.
type stay struct {
	node     string
	revision uint64
}

// lost reports whether a task has to leave the node that it was given: the
// node is gone, drained or tainted no-execute, or no longer meets the constraints. A paused
// node keeps what it has, as in Swarm.
func (p *planner) lost(s *slot, t *state.Task) bool {
	if binding.Evicted(p.view, t) {
		return true
	}
	if t.NodeID == "" || s.node != "" { // the nodes of a global service are chosen elsewhere
		return false
	}
	if p.view.HasLease(t) && p.view.NodeGone(t.NodeID) && p.view.Node(t.NodeID) != nil {
		return false // no replacement could start before the lease ends, and the node may return until then
	}
	at := stay{t.NodeID, t.Revision}
	over, known := p.over[at]
	if !known {
		n := p.view.Node(t.NodeID)
		over = n == nil || !p.usable(n) ||
			n.Spec.Availability == swarm.NodeAvailabilityActive && !constraint.MatchAll(p.constraintsOf(t.Revision), n.Facts())
		p.over[at] = over
	}
	return over && !disruption.Spared(p.view, t) && !p.isLastController(t)
}

// usable reports whether tasks may stay on a node.
func (p *planner) usable(n *state.Node) bool {
	return n.Status.State != swarm.NodeStateDown && disruption.Eviction(n, p.svc) == ""
}
