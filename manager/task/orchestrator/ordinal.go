package orchestrator

import (
	"slices"

	"shoal/raftstore/state"
)

// ordinals gives a service with stable identities the slots 1 to N, and returns those that
// exist, the highest first, which is the order of updates.
func (p *planner) ordinals(slots []*slot) (present []*slot) {
	want := p.replicas()
	p.notePartition(slots)
	surplus := slices.IndexFunc(slots, func(s *slot) bool { return s.number > want })
	if surplus >= 0 {
		p.retire(slots[surplus:])
		slots = slots[:surplus]
	}
	room := fillable(slots)
	lowerAvailable := true
	for number := 1; number <= want && (lowerAvailable || len(slots) > 0) && !p.full(); number++ {
		s := &slot{number: number}
		if len(slots) > 0 && slots[0].number == number {
			s, slots = slots[0], slots[1:]
		}
		// Only a first start is ordered: the members of a quorum must be able to restart together.
		if !s.wanted() && !p.finished(s) {
			if !lowerAvailable && s.newest() == nil {
				continue
			}
			if room == 0 {
				lowerAvailable = false // only the existing slots remain to be visited
				continue
			}
			room--
			p.fill(s)
		}
		present = append(present, s)
		lowerAvailable = p.letsNextStart(s, lowerAvailable)
	}
	slices.Reverse(present)
	return present
}

// letsNextStart reports whether the slot after s may get its first task.
func (p *planner) letsNextStart(s *slot, lowerAvailable bool) bool {
	if !p.policy.Ordered {
		return true
	}
	isDone := s.complete() && p.finished(s)
	return lowerAvailable && (p.available(s) || isDone)
}

// retire removes slots. In an ordered service, a slot that runs waits for the higher ones to stop.
func (p *planner) retire(slots []*slot) {
	wait := false
	for _, s := range slices.Backward(slots) {
		if !wait || !s.running() {
			p.remove([]*slot{s})
		}
		wait = wait || p.policy.Ordered && slices.ContainsFunc(s.tasks, p.stopping)
	}
}

// notePartition records the revision of ordinal 0 while the partition keeps it outdated.
func (p *planner) notePartition(slots []*slot) {
	revision := p.svc.PartitionRevision
	var first *state.Task
	if len(slots) > 0 && slots[0].number == 1 {
		first = slots[0].newest()
	}
	switch {
	case p.policy.Partition == 0 || first != nil && !p.dirty(first):
		revision = 0
	case first != nil:
		revision = first.Revision
	}
	if revision != p.svc.PartitionRevision {
		s := *p.svc
		s.PartitionRevision = revision
		p.svc, p.svcChanged = &s, true
	}
}

// targetRevision is the revision that a slot should run. A partition keeps its slots at the
// revisions that they have, and starts empty ones at that of ordinal 0.
func (p *planner) targetRevision(s *slot) uint64 {
	switch {
	case !p.view.Partitioned(p.svc, s.number):
	case s.wanted():
		return p.keep(s).Revision
	case p.finished(s):
		return s.newest().Revision
	case p.view.HasIdentity(p.svc.ID, p.svc.PartitionRevision):
		return p.svc.PartitionRevision
	}
	return p.svc.Revision
}

// hasIdentity reports whether the service, or one of its earlier revisions, has stable identities.
func (p *planner) hasIdentity(revision uint64) bool {
	return p.identity || revision != p.svc.Revision && p.view.HasIdentity(p.svc.ID, revision)
}

// awaitOrdinal waits, however long that takes, while another task may be running with the identity of t.
func (p *planner) awaitOrdinal(s *slot, t *state.Task) Wait {
	if !p.hasIdentity(t.Revision) {
		return Wait{}
	}
	return s.awaitTask(WaitOrdinal, t, p.view.MayBeRunning)
}

// awaitDownOrdinal waits while such a task is on a node that is down.
func (p *planner) awaitDownOrdinal(s *slot, t *state.Task) Wait {
	return s.awaitTask(WaitOrdinal, t, func(o *state.Task) bool { return p.identity && p.view.NodeGone(o.NodeID) && p.view.MayBeRunning(o) })
}
