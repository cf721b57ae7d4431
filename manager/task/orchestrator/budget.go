package orchestrator

import (
	"slices"

	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// measure counts the available slots of a service that has a disruption budget. Scaling,
// and the removal of a global task from its node, come first and need no budget.
func (p *planner) measure(slots []*slot) {
	if p.policy.Disruption == nil {
		return
	}
	p.disruption = &disruption.Status{Budget: *p.policy.Disruption, Expected: p.replicas()}
	active := 0
	for _, s := range slots {
		if s.wanted() {
			active++
		}
		if p.available(s) {
			p.disruption.Available++
		}
	}
	if isGlobal(p.svc) {
		p.disruption.Expected = active
	}
}

func (p *planner) available(s *slot) bool {
	return slices.ContainsFunc(s.tasks, func(t *state.Task) bool { return disruption.Available(p.view, t) })
}

// disrupts reports whether stopping t would use some of the budget.
func (p *planner) disrupts(s *slot, t *state.Task) bool {
	return p.disruption != nil && disruption.Available(p.view, t) &&
		!slices.ContainsFunc(s.tasks, func(o *state.Task) bool { return o.ID != t.ID && disruption.Available(p.view, o) })
}

// awaitBudget waits until the budget allows t to stop in favor of next, which may be nil.
func (p *planner) awaitBudget(s *slot, t, next *state.Task) Wait {
	if !p.disrupts(s, t) || p.disruption.Allowed() > 0 || next != nil && p.dirty(t) && !p.dirty(next) && !p.exhausted() {
		return Wait{}
	}
	return Wait{Reason: WaitBudget, Budget: p.disruption}
}

// stalled reports whether the replacements in progress may depend on unavailable slots, which
// the update must then replace too: they have used up the budget, or they are the members of a
// quorum that becomes ready only when most of them have the fix.
func (p *planner) stalled(slots []*slot) bool {
	if p.identity && !slices.ContainsFunc(slots, p.available) {
		return true
	}
	return p.exhausted() && slices.ContainsFunc(slots, func(s *slot) bool { return s.idle() && p.available(s) })
}

// exhausted reports whether the budget keeps the update from stopping available tasks.
func (p *planner) exhausted() bool {
	return p.disruption != nil && !p.policy.Recreate && !p.disruption.AllowsUpdate()
}

// mustWait reports whether a replacement for the slot would only wait for the budget.
func (p *planner) mustWait(s *slot) bool {
	return p.exhausted() && !p.updatesStartFirst() && p.available(s)
}

// releaseRoom removes the replacements that wait for the budget while an unavailable slot
// finds no node, because they may hold the very room that it needs. The update creates them again.
func (p *planner) releaseRoom(slots []*slot) {
	unplaced := func(t *state.Task) bool {
		return wanted(t) && t.Status.State == taskstate.Pending && t.Status.Err != ""
	}
	if !p.exhausted() || !slices.ContainsFunc(slots, func(s *slot) bool { return !p.available(s) && slices.ContainsFunc(s.tasks, unplaced) }) {
		return
	}
	for _, s := range slots {
		p.desireAll(s, taskstate.Remove, func(t *state.Task) bool {
			return t.Desired == taskstate.Ready && t.Status.State >= taskstate.Assigned && p.mustWait(s)
		})
	}
}
