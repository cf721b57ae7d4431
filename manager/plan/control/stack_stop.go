package control

import (
	"time"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// PlanStackStop marks the services of a stack as stopped. The orchestrator stops their tasks, dependents first.
func PlanStackStop(v *state.View, name string, now time.Time) ([]state.Change, error) {
	phase := query.Deref(v.Stack(name)).Phase
	if phase == stackspec.Deploying || phase == stackspec.RollingBack || phase == stackspec.Removing {
		return nil, apierr.Conflict(`stack %s is %s: stop it when that has ended; see "shoal why %[1]s"`, name, phase)
	}
	for s := range v.ServicesOfStack(name) {
		if err := checkStoppable(v, s, phase, now); err != nil {
			return nil, err
		}
	}
	if err := CheckStackStorage(v, name); err != nil {
		return nil, err
	}
	changes := setStopped(v, name, true)
	if len(changes) == 0 && !v.StackStopped(name) {
		return nil, apierr.Conflict("stack %s has no services to stop", name)
	}
	return changes, nil
}

func checkStoppable(v *state.View, s *state.Service, phase stackspec.Phase, now time.Time) error {
	name := s.Spec.Name
	switch {
	case s.Stopped:
	case s.Rollout.TwoSets():
		return apierr.Conflict(`service %s runs two versions: finish that update with "shoal service promote %[1]s" or "shoal service abort %[1]s"`, name)
	case update.Active(s) && phase != stackspec.Failed: // that update may never end
		return apierr.Conflict(`service %s is being updated: wait for that, or run "shoal service pause %[1]s"`, name)
	case query.IsJob(s.Spec.Mode) && !v.JobPolicy(s).Scheduled():
		if progress, _ := query.Judge(v, s, now); !progress.Converged && !progress.Failed {
			return apierr.Conflict(`job %s has not finished: wait for it, or run "shoal job stop %[1]s"`, name)
		}
	}
	return nil
}

// PlanStackStart undoes PlanStackStop.
func PlanStackStart(v *state.View, name string, _ time.Time) ([]state.Change, error) {
	return setStopped(v, name, false), nil
}

func setStopped(v *state.View, stack string, isStopped bool) (changes []state.Change) {
	for s := range v.ServicesOfStack(stack) {
		if s.Stopped != isStopped {
			next := *s
			next.Stopped = isStopped
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}
