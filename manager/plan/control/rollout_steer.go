package control

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const byUser = "requested by the user"

// WithRollout returns the change that takes the update of s to another step.
func WithRollout(s *state.Service, r rollout.Status) state.Change {
	next := *s
	next.SetRollout(r)
	return state.Put(&next)
}

// PlanAbort gives all traffic back to the old tasks of services, and restores their specs and routes.
func PlanAbort(v *state.View, services []*state.Service, reason string, now time.Time) (changes []state.Change) {
	// The services may have exchanged routes, so all release theirs first. A draft rejects
	// only changes that the store rejects too, and the store reports that.
	draft := state.NewDraft(v)
	for _, s := range services {
		released := *s
		released.ActiveRoutes = nil
		_ = draft.Add([]state.Change{state.Put(&released)})
	}
	for _, s := range services {
		next := *s
		r := v.EndRollout(s, rollout.Aborted, reason, now)
		if !s.Rollout.TwoSets() {
			r.Retired = s.Rollout.Retired // the new tasks serve until a rolling rollback replaces them
		}
		next.SetRollout(r)
		undo := undoUpdate(v, draft.View(), next)
		_ = draft.Add(undo)
		changes = append(changes, undo...)
	}
	return changes
}

// finishingCanary reports whether s is in the rolling update that follows the steps of a canary.
func finishingCanary(s *state.Service) bool {
	r, u := query.Deref(s.Rollout), query.Deref(s.UpdateStatus)
	rolling := u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStatePaused
	return r.Phase == rollout.Promoted && rolling && query.Deref(u.StartedAt).Equal(r.StartedAt)
}

// abortByUser also has the stack controller roll back the deploy that these services of one stack are part of, even
// if it has completed. A release rolls back through its own operations.
func abortByUser(v *state.View, services []*state.Service, now time.Time) ([]state.Change, error) {
	stack := query.Deref(v.Stack(services[0].Spec.Labels[stackspec.Label]))
	for _, s := range services {
		if err := checkSwitchBack(v, s, &stack); err != nil {
			return nil, err
		}
	}
	changes := PlanAbort(v, services, byUser, now)
	if stack.Fallback == 0 || stack.Fallback == stack.Revision || query.Deref(v.Release(stack.Name)).OwnsStack {
		return changes, nil
	}
	beganWithDeploy := slices.ContainsFunc(services, func(s *state.Service) bool { return s.Rollout.StartedAt.Equal(stack.Since) })
	if stack.Phase != stackspec.Deploying && (!beganWithDeploy || len(query.Drifted(v, stack.Name)) > 0) {
		return changes, nil // a rollback would undo unrelated changes
	}
	stack.Phase, stack.Atomic = stackspec.Deploying, true
	return append(changes, state.Put(&stack)), nil
}

// checkSwitchBack refuses an abort that would cause an outage, or leave the aborted version as the one that a failure restores.
func checkSwitchBack(v *state.View, s *state.Service, stack *state.Stack) error {
	release := query.Deref(v.Release(stack.Name))
	switch {
	case s.Rollout.Phase != rollout.Retaining:
	case !retainedServe(v, s):
		return apierr.Precondition(`no old task of service %s is ready: see "shoal why %[1]s", or run "shoal service rollback %[1]s"`, s.Spec.Name)
	case stack.Phase == stackspec.Deploying && s.Rollout.Since.Before(stack.Since):
		return apierr.Conflict("stack %s has a later deploy in progress: let it finish or abort it, and then try again", stack.Name)
	case !release.OwnsStack || stack.Phase == stackspec.Deploying || s.Rollout.StartedAt.After(stack.Since):
	case !release.Operation.Done():
		return apierr.Conflict(`release %s has switched and is still running its hooks: stop it with "shoal app cancel %[1]s"`, stack.Name)
	default:
		return apierr.Precondition(`release %s has recorded this version as deployed: switch back with "shoal app rollback %[1]s"`, stack.Name)
	}
	return nil
}

func pauseRollout(s *state.Service, paused bool, now time.Time) []state.Change {
	if s.Rollout.Paused == paused {
		return nil
	}
	r := s.Rollout.Enter(s.Rollout.Phase, now)
	if paused {
		r.Paused, r.Reason = true, byUser
	}
	return []state.Change{WithRollout(s, r)}
}

// Promote moves a canary to its next weight, or with full past all its steps. It lets a blue-green update switch.
func Promote(full bool) Steering {
	return func(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
		if !s.Rollout.Pending() {
			return nil, apierr.Precondition(`service %s has no canary or blue-green update to promote: see "shoal why %[1]s"`, s.Spec.Name)
		}
		return promote(v.RolloutGroup(s), full, now)
	}
}

func promote(services []*state.Service, full bool, now time.Time) (changes []state.Change, err error) {
	for _, s := range services {
		r, steps := s.Rollout.Enter(rollout.Starting, now), query.Deref(s.Rollout.Strategy.Canary).Steps
		next := r.Step + 1
		if next < len(steps) && steps[next] == rollout.Manual { // this is the promotion that it would wait for
			next++
		}
		switch {
		case full || r.Approved || r.Strategy.BlueGreen != nil:
			r.Approved = true
		case s.Rollout.Phase == rollout.Starting && s.Rollout.Paused: // it continues to the weight that it has not reached
		case s.Rollout.Phase == rollout.Starting:
			return nil, apierr.Precondition(`the canary of service %s is still starting its tasks: wait, or skip all steps with --full`, s.Spec.Name)
		case next == len(steps):
			r.Approved = true
		default:
			r = r.AtStep(next, now)
		}
		changes = append(changes, WithRollout(s, r))
	}
	return changes, nil
}

// PlanStackPromote promotes the updates of a stack. If some wait for that, it leaves the others to their steps.
func PlanStackPromote(v *state.View, name string, full bool, now time.Time) ([]state.Change, error) {
	services := rolloutsOf(v, name, (*rollout.Status).NeedsPromotion)
	if len(services) == 0 || full {
		services = rolloutsOf(v, name, (*rollout.Status).Pending)
	}
	if len(services) == 0 {
		return nil, apierr.Precondition(`stack %s has no canary or blue-green update to promote: see "shoal stack ls"`, name)
	}
	return promote(services, full, now)
}

// PlanStackAbort aborts the pending updates of a stack, or else switches back to the tasks that it retains.
func PlanStackAbort(v *state.View, name string, now time.Time) ([]state.Change, error) {
	services := rolloutsOf(v, name, (*rollout.Status).Pending)
	for s := range v.ServicesOfStack(name) {
		if finishingCanary(s) {
			services = append(services, s)
		}
	}
	if retaining := rolloutsOf(v, name, (*rollout.Status).TwoSets); len(services) == 0 && len(retaining) > 0 {
		services = v.RolloutGroup(slices.MaxFunc(retaining, func(a, b *state.Service) int { return a.Rollout.Since.Compare(b.Rollout.Since) }))
	}
	if len(services) > 0 {
		return abortByUser(v, services, now)
	}
	group := "stack"
	if query.Deref(v.Release(name)).OwnsStack {
		group = "app"
	}
	return nil, apierr.Precondition(`stack %s has no canary or blue-green update to abort: to go back, run "shoal %s rollback %[1]s"`, name, group)
}

func rolloutsOf(v *state.View, stack string, match func(*rollout.Status) bool) []*state.Service {
	return slices.DeleteFunc(slices.Collect(v.ServicesOfStack(stack)), func(s *state.Service) bool { return !match(s.Rollout) })
}
