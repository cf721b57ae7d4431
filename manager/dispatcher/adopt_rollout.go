package dispatcher

import (
	"shoal/api/rollout"
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

// activeRevision returns the revision of the set of tasks that has the traffic.
func activeRevision(s *state.Service) uint64 {
	if s.Rollout.Pending() {
		return s.PreviousRevision
	}
	return s.Revision
}

// revisionWithSum returns the revision of the set that has a spec. A task with an unknown spec joins the active set.
func revisionWithSum(v *state.View, s *state.Service, sum string) (number uint64, isOutdated bool) {
	numbers := []uint64{s.Revision}
	if s.Rollout.TwoSets() {
		numbers = append(numbers, s.PreviousRevision)
	}
	for _, number := range numbers {
		r := v.Revision(s.ID, number)
		if r != nil && new(specOf(r.Effective(), false)).Sum() == sum {
			return number, false
		}
	}
	return activeRevision(s), true
}

// activateSurvivor moves a task to the active set if that has none left in its slot. The canary or blue-green
// update of the backup has then been promoted or aborted since, and this task has the traffic until it is replaced.
func (a *adoption) activateSurvivor(serviceID string, slot int) error {
	v := a.draft.View()
	s := v.Service(serviceID)
	if s == nil || !s.Rollout.TwoSets() {
		return nil
	}
	var survivor *state.Task
	for t := range v.TasksOfSlot(serviceID, slot) {
		isRunning := t.Status.State == taskstate.Running && t.Desired == taskstate.Running
		switch role := s.RoleOf(t); {
		case !isRunning || role == rollout.Retired:
		case role == rollout.Active:
			return nil
		default:
			survivor = t
		}
	}
	if survivor == nil {
		return nil
	}
	next := *survivor
	next.Revision = activeRevision(s)
	next.Outdated = true
	return a.putTask(next)
}
