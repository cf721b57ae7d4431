package orchestrator

import (
	"slices"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// stopPoll is how often a stopped service checks whether those that need it have ended.
const stopPoll = 250 * time.Millisecond

// stopWithStack stops the tasks of a stopped service, unless another one still needs them. It reports whether it has.
func (p *planner) stopWithStack(slots []*slot) bool {
	isNeeded := p.hasLiveDependent(p.svc, map[string]bool{}) || p.hasAttachedDisks()
	if isNeeded && slices.ContainsFunc(slots, (*slot).wanted) {
		p.wake(p.now.Add(stopPoll))
		return false
	}
	for _, s := range slots {
		if !s.wanted() || p.full() {
			continue
		}
		p.edit(s, s.newest(), func(t *state.Task) { t.HoldsSlot = true })
		p.desireAll(s, taskstate.Shutdown, anyTask)
	}
	return true
}

// hasLiveDependent reports whether a stopped service that depends on s, also indirectly, still has a task.
func (p *planner) hasLiveDependent(s *state.Service, seen map[string]bool) bool {
	seen[s.ID] = true
	for dependent := range p.view.Dependents(s.Spec.Name) {
		if !dependent.Stopped || seen[dependent.ID] {
			continue
		}
		tasks := slices.Collect(p.view.TasksOfService(dependent.ID))
		if slices.ContainsFunc(tasks, p.live) || p.hasLiveDependent(dependent, seen) {
			return true
		}
	}
	return false
}

// hasAttachedDisks reports whether the service is a CSI driver that has yet to detach a disk.
func (p *planner) hasAttachedDisks() bool {
	if !p.isDriver {
		return false
	}
	plugin := p.view.CSIOf(p.svc.ID, p.svc.Revision).Name
	for d := range p.view.Disks() {
		if d.Parameters.Plugin == plugin && len(d.Attachments) > 0 {
			return true
		}
	}
	return false
}

// isHeld reports whether the slot was emptied by stopping its stack.
func (s *slot) isHeld() bool {
	t := s.newest()
	return t != nil && t.HoldsSlot
}

// releaseHold lets the tasks that have held the slot become history.
func (p *planner) releaseHold(s *slot) {
	for _, t := range s.tasks {
		if t.HoldsSlot {
			p.edit(s, t, func(t *state.Task) { t.HoldsSlot = false })
		}
	}
}

// refillHeld fills up to n of the held slots, whose numbers may have gaps and select data. It returns those.
func (p *planner) refillHeld(slots []*slot, n int) (filled []*slot) {
	for _, s := range slots {
		if s.isHeld() && len(filled) < n && !p.full() {
			p.fill(s)
			filled = append(filled, s)
		}
	}
	return filled
}
