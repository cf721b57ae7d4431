package state

import (
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/core/taskstate"
)

// HasIdentity reports whether the tasks of a revision have stable identities.
func (v *View) HasIdentity(serviceID string, revision uint64) bool {
	run := v.runAt(serviceID, revision)
	return run != nil && run.Identity != ""
}

// Partitioned reports whether the partition of s keeps a slot on its revision.
func (v *View) Partitioned(s *Service, slot int) bool {
	return s.Scheduling != nil && slot <= s.Scheduling.Partition && v.HasIdentity(s.ID, s.Revision)
}

// MayBeRunning reports whether the container of t may exist. Only its node can confirm the
// end of a task, so one on a node that is down may be running until the node is removed.
func (v *View) MayBeRunning(t *Task) bool {
	if t.Status.State == taskstate.Orphaned {
		return v.Node(t.NodeID) != nil && v.NodeGone(t.NodeID)
	}
	return t.Status.State >= taskstate.Assigned && !t.Status.State.Terminal() && v.Node(t.NodeID) != nil
}

// DropOrdinalSettings removes the order and the partition from s, a copy, unless run has stable
// identities. A rollback keeps the settings, and would otherwise store a combination that is refused.
func (s *Service) DropOrdinalSettings(run *runspec.Spec) {
	if s.Scheduling == nil || run != nil && run.Identity != "" {
		return
	}
	policy := *s.Scheduling
	policy.Ordered, policy.Partition = false, 0
	s.Scheduling = &policy
	if SameJSON(policy, schedspec.Policy{}) {
		s.Scheduling = nil
	}
}
