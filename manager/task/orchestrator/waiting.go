package orchestrator

import (
	"slices"

	"shoal/core/taskstate"
	"shoal/internal/limit"
	"shoal/raftstore/state"
)

// waiting reports whether t is meant to run, but has no node or no addresses yet.
func waiting(t *state.Task) bool { return wanted(t) && t.Status.State < taskstate.Assigned }

// fillable returns how many empty slots may get a task before the service reaches the limit
// on waiting tasks. Replacements are exempt: the existing slots bound their number.
func fillable(slots []*slot) int {
	room := limit.WaitingTasks
	for _, s := range slots {
		if slices.ContainsFunc(s.tasks, waiting) {
			room--
		}
	}
	return max(room, 0)
}

// mayReachWaitingLimit reports whether s can have more slots than may wait. The old set of
// a rollout and the runs of a job take their size from earlier revisions.
func mayReachWaitingLimit(s *state.Service) bool {
	return s.Replicas() > limit.WaitingTasks || s.Rollout.TwoSets() || s.Spec.Mode.ReplicatedJob != nil
}

// endsWait reports whether a change of a task may let its service fill another slot.
func endsWait(v *state.View, before, after *state.Task) bool {
	if !waiting(before) || waiting(after) {
		return false
	}
	s := v.Service(after.ServiceID)
	return s != nil && mayReachWaitingLimit(s)
}

// AtWaitingLimit reports whether s gets no further tasks until some of its waiting ones are assigned.
func AtWaitingLimit(v *state.View, s *state.Service) bool {
	return mayReachWaitingLimit(s) && fillable(slotsOf(v, s.ID, false)) == 0
}
