package orchestrator

import (
	"slices"

	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// stopRetired stops the set of tasks that a canary or blue-green update has given up, and hides it from the rest of the plan.
func (p *planner) stopRetired(slots []*slot) {
	if p.svc.Rollout == nil || len(p.svc.Rollout.Retired) == 0 {
		return
	}
	retired := func(t *state.Task) bool { return p.svc.RoleOf(t) == rollout.Retired }
	inUse := func(t *state.Task) bool { return !retired(t) && t.Desired < taskstate.Remove }
	for i, s := range slots {
		desired := taskstate.Remove
		if slices.ContainsFunc(s.tasks, inUse) {
			desired = taskstate.Shutdown // the slot keeps them as its history
		}
		p.desireAll(s, desired, retired)
		slots[i] = s.without(retired)
	}
}

// without returns a copy of the slot in which the matching tasks are others.
func (s *slot) without(match func(*state.Task) bool) *slot {
	part := &slot{number: s.number, others: slices.Clone(s.others)}
	for _, t := range s.tasks {
		if match(t) {
			part.others = append(part.others, t)
		} else {
			part.tasks = append(part.tasks, t)
		}
	}
	return part
}

func (p *planner) inOldSet(t *state.Task) bool {
	return p.svc.Rollout.TwoSets() && t.Revision < p.svc.Rollout.Revision
}

// twoSets plans the old and the new tasks of a canary or blue-green update as two services with the same slot
// numbers. Each set is scaled, restarted and moved at its own revision.
func (p *planner) twoSets(slots []*slot) {
	var oldSlots, newSlots []*slot
	for _, s := range slots {
		oldSlots = append(oldSlots, s.without(func(t *state.Task) bool { return !p.inOldSet(t) }))
		newSlots = append(newSlots, s.without(p.inOldSet))
	}
	r, replicas, previous := p.svc.Rollout, p.replicas(), p.view.PreviousRevision(p.svc)
	older, newer := *p.svc, *p.svc
	older.Spec, older.Revision, older.RegistryAuth = previous.Spec, previous.Number, previous.RegistryAuth
	if replicas == 0 || replicas > older.Replicas() { // fewer replicas may be enough only for the new version
		older.SetReplicas(replicas)
	}
	newer.SetReplicas(r.NewTasks(replicas))

	p.use(&older, nil)
	oldSlots = p.planSet(oldSlots, r.Pending())
	p.use(&newer, nil)
	if until := update.AwaitsBaseline(p.view, p.svc, p.now); !until.IsZero() {
		p.wake(until)
		return
	}
	p.fillBeside(newSlots, oldSlots)
	p.planSet(newSlots, !r.Pending())
}

// planSet returns the slots that stay. The disruption budget protects only the set that has the traffic.
func (p *planner) planSet(slots []*slot, active bool) []*slot {
	slots, p.disruption = p.replicated(slots), nil
	if active {
		p.measure(slots)
	}
	p.settleAll(slots)
	if active && !p.more {
		p.replaceAdopted(slots)
	}
	return slots
}

// fillBeside creates missing new tasks in the slots of the old ones, whose numbers may have gaps and select data.
func (p *planner) fillBeside(newSlots, oldSlots []*slot) {
	missing, empty := p.replicas(), map[int]*slot{}
	for _, s := range newSlots {
		if s.wanted() || p.finished(s) {
			missing--
		} else {
			empty[s.number] = s
		}
	}
	for _, old := range oldSlots {
		if s := empty[old.number]; s != nil && missing > 0 && !p.full() {
			p.fill(s)
			missing--
		}
	}
}
