package explain

import (
	"shoal/api/rollout"
	"shoal/raftstore/state"
)

// explainRollout adds the state of a canary or blue-green update. It is the cause if no task has a problem.
func explainRollout(s *state.Service, tasksRun bool, why *finding) {
	r := s.Rollout
	switch {
	case r == nil || r.Phase == rollout.Promoted:
	case r.Pending() && tasksRun:
		why.Cause = "the " + r.String()
	default:
		why.Evidence = append(why.Evidence, r.String())
	}
	if r.NeedsPromotion() {
		why.fix("shoal service promote " + s.Spec.Name)
		why.fix("shoal service abort " + s.Spec.Name)
	}
}
