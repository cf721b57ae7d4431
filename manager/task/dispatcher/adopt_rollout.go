package dispatcher

import (
	"shoal/api/rollout"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// joinSet gives a revision to t, which is not in the backup. A task that has traffic joins the active set, whatever
// its spec. One that has none joins only a set with its spec, so that a restore exposes no further version.
func joinSet(v *state.View, s *state.Service, t *state.Task, h assignment.HeldTask) (hasSet bool) {
	numbers := []uint64{s.ActiveRevision()}
	if h.Inactive && s.Rollout.TwoSets() {
		numbers = []uint64{s.Revision, s.PreviousRevision}
	}
	for _, number := range numbers {
		r := v.Revision(s.ID, number)
		if r == nil {
			return false
		}
		t.Revision = number
		t.Outdated = h.SpecSum != new(specOf(r.Effective(), false)).Sum()
		if !t.Outdated {
			return true
		}
	}
	return !h.Inactive
}

// keepTraffic moves a task of the backup to the active set if it has got the traffic since, in a
// promotion or an abort. The tasks that had it at the backup may all have ended.
func (a *adoption) keepTraffic(t *state.Task, h assignment.HeldTask) error {
	s := a.draft.View().Service(t.ServiceID)
	role := s.RoleOf(t)
	wasInactive := role == rollout.Candidate || role == rollout.Retained
	if !wasInactive || h.Inactive || t.Desired != taskstate.Running {
		return nil
	}
	next := *t
	next.Revision = s.ActiveRevision()
	next.Outdated = true
	return a.putTask(next)
}
