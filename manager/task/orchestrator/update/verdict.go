package update

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

const (
	// BaselineTimeout is how long an update waits for the leader to measure the old version.
	BaselineTimeout = 10 * time.Second
	// peerPoll is how often a service checks for the baselines of the others in its stack.
	peerPoll = 25 * time.Millisecond
)

// AwaitsBaseline returns when to look again if the old tasks of s must stay as they are, or else the zero time.
// A deploy changes nothing until all its services are measured, because a database that restarts makes them fail.
func AwaitsBaseline(v *state.View, s *state.Service, now time.Time) time.Time {
	if lacksBaseline(v, s, now) {
		return s.Trial.StartedAt.Add(BaselineTimeout)
	}
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	if stack == nil || stack.Phase != stackspec.Deploying || now.Sub(stack.Since) >= BaselineTimeout {
		return time.Time{}
	}
	for peer := range v.ServicesOfStack(stack.Name) {
		if lacksBaseline(v, peer, now) {
			return now.Add(peerPoll)
		}
	}
	return time.Time{}
}

func lacksBaseline(v *state.View, s *state.Service, now time.Time) bool {
	isCompared := s.ComparesResponses() || s.ComparesPorts()
	return isCompared && !v.Verdict(s.ID).IsAbout(s.Trial) && now.Sub(s.Trial.StartedAt) < BaselineTimeout
}

// FailureAction returns what a failure does to the update of s. Without a choice of the user, an
// update that is part of a stack's deploy only pauses, because the stack is rolled back as a whole.
func FailureAction(v *state.View, s *state.Service) string {
	isChosen := s.Spec.UpdateConfig != nil && s.Spec.UpdateConfig.FailureAction != ""
	if !isChosen && !isRollback(s) && isPartOfDeploy(v, s) {
		return swarm.UpdateFailureActionPause
	}
	return Config(s).FailureAction
}

func isPartOfDeploy(v *state.View, s *state.Service) bool {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	if stack == nil {
		return false
	}
	if stack.Phase == stackspec.Failed { // its other services continue to update
		return s.Trial == nil || !s.Trial.StartedAt.After(stack.Since)
	}
	return stack.Phase == stackspec.Deploying || stack.Phase == stackspec.RollingBack
}

// Decide is Next with the verdict on the update. It also returns the changes to that.
func Decide(v *state.View, s *state.Service, slots []Slot, now time.Time) (Step, []state.Change) {
	if until := AwaitsBaseline(v, s, now); !until.IsZero() {
		return Step{Due: until}, nil
	}
	step := Next(s, slots, now)
	if failed := v.Task(step.FailedTask); failed != nil {
		reason, message := taskFault(failed)
		return fail(s, failed, FailureAction(v, s)), v.FailVerdict(s, reason, message, now)
	}
	if isComplete := step.Status != nil && step.Status.CompletedAt != nil; isComplete && v.VerdictOf(s).InDoubt() {
		return Step{}, nil
	}
	return step, nil
}

// taskFault describes a new task that has ended, or has missed its port check.
func taskFault(t *state.Task) (api.VerdictReason, string) {
	if t.MissedPortCheck() {
		return api.VerdictPortClosed, t.Status.Message
	}
	return api.VerdictTaskFailed, cmp.Or(t.Status.Err, "a task exited with 0")
}
