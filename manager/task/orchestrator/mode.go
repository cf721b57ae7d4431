package orchestrator

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/restart"
	"shoal/raftstore/state"
)

// replicated brings the number of slots to that of the spec and returns those
// that stay.
func (p *planner) replicated(slots []*slot) []*slot {
	want := p.replicas()
	var present, rest []*slot
	taken := map[int]*slot{}
	for _, s := range slots {
		if s.wanted() || p.finished(s) {
			present = append(present, s)
			taken[s.number] = s
		} else {
			rest = append(rest, s)
		}
	}
	if len(present) > want {
		if !p.keepLowest(present) {
			keepers(present)
		}
		slices.SortStableFunc(present, func(a, b *slot) int { return p.health(b) - p.health(a) })
		p.remove(present[want:])
		p.remove(rest)
		return bySlot(present[:want])
	}
	free := map[int]*slot{} // they keep the history of their number
	for _, s := range rest {
		free[s.number] = s
	}
	want = min(want, len(present)+fillable(slots))
	for _, s := range p.refillHeld(rest, want-len(present)) {
		present = append(present, s)
		taken[s.number] = s
	}
	if len(present) == p.replicas() { // it may have been started with fewer replicas
		p.remove(slices.DeleteFunc(rest, func(s *slot) bool { return !s.isHeld() }))
	}
	for number := 1; len(present) < want && !p.full(); number++ {
		if taken[number] != nil {
			continue
		}
		s := free[number]
		if s == nil {
			s = &slot{number: number}
		}
		p.fill(s)
		present = append(present, s)
	}
	return bySlot(present)
}

// health ranks a slot for a scale-down, which must not remove a running task to keep one
// that may never start: 2 if a task is ready, 1 if one is only running, and otherwise 0.
func (p *planner) health(s *slot) (rank int) {
	for _, t := range s.tasks {
		switch {
		case !wanted(t) || t.Status.State != taskstate.Running || p.view.NodeGone(t.NodeID):
		case t.Status.Available():
			return 2
		default:
			rank = 1
		}
	}
	return rank
}

func (p *planner) replicas() int {
	if m := p.svc.Spec.Mode.Replicated; m != nil && m.Replicas != nil {
		return int(*m.Replicas) //nolint:gosec // the API bounds it
	}
	return 1
}

func bySlot(slots []*slot) []*slot {
	slices.SortFunc(slots, func(a, b *slot) int { return a.number - b.number })
	return slots
}

// finished reports whether the restart policy lets an empty slot be.
func (p *planner) finished(s *slot) bool {
	t := s.newest()
	return t != nil && !t.HoldsSlot && !p.restartWanted(t)
}

// global gives every node that takes the service a slot, empties the others,
// and returns the former. A job keeps the slots that are complete.
func (p *planner) global(slots []*slot) []*slot {
	byNode := map[string]*slot{}
	for _, s := range slots {
		byNode[s.node] = s
	}
	var here []*slot
	job := p.svc.Spec.Mode.GlobalJob != nil
	for n := range p.view.Nodes() {
		s := byNode[n.ID]
		servesDisks := p.servesDisks(n.ID)
		if !servesDisks && !p.admits(n, s) {
			continue
		}
		delete(byNode, n.ID)
		if s == nil {
			s = &slot{node: n.ID}
		}
		// A paused node keeps what it has and takes nothing new.
		isPaused := n.Spec.Availability == swarm.NodeAvailabilityPause || n.Maintenance != "" || job && !takesTasks(n)
		s.closed = isPaused && !servesDisks
		if !s.wanted() && !s.closed && !p.done(s) {
			if p.full() {
				return here
			}
			p.fill(s)
		}
		here = append(here, s)
	}
	for _, s := range slots {
		if byNode[s.node] == s && (!job || !s.complete()) {
			p.leave(s)
		}
	}
	return here
}

// admits reports whether a node is to have a task of a global service. A no-schedule taint
// spares the slot s, which may be nil, if it already has one.
func (p *planner) admits(n *state.Node, s *slot) bool {
	if s != nil && slices.ContainsFunc(s.tasks, p.isLastController) {
		return true
	}
	if _, tainted := p.policy.Untolerated(n.Taints, schedspec.NoSchedule); tainted && (s == nil || !s.wanted()) {
		return false
	}
	facts := n.Facts()
	spared := func(t *state.Task) bool { return disruption.Spared(p.view, t) }
	usable := p.usable(n) || s != nil && slices.ContainsFunc(s.tasks, spared)
	return usable && constraint.MatchAll(p.constraints, facts) && p.nodeTerms.Match(facts)
}

// done is finished for a node's slot. A task that was stopped because its node
// was drained or down has not finished: it comes back with the node.
func (p *planner) done(s *slot) bool {
	t := s.newest()
	return t != nil && restart.Ended(t) && p.finished(s)
}

// leave stops a global service's tasks on a node that takes it no longer, except stranded ones.
func (p *planner) leave(s *slot) {
	if p.view.Node(s.node) == nil {
		p.desireAll(s, taskstate.Remove, anyTask)
		return
	}
	p.desireAll(s, taskstate.Shutdown, func(t *state.Task) bool { return !p.keepsGlobal(t) })
}

// isGlobal reports whether the nodes decide how many tasks the service has.
func isGlobal(s *state.Service) bool {
	return s.Spec.Mode.Global != nil || s.Spec.Mode.GlobalJob != nil
}
