package update

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// baselineTimeout is how long an update waits for the leader to measure the old version.
const baselineTimeout = 10 * time.Second

// AwaitsBaseline returns until when the old tasks of s must stay as they are, or the zero time.
func AwaitsBaseline(v *state.View, s *state.Service, now time.Time) time.Time {
	if !s.ComparesResponses() || v.Verdict(s.ID).IsAbout(s.Trial) {
		return time.Time{}
	}
	if until := s.Trial.StartedAt.Add(baselineTimeout); now.Before(until) {
		return until
	}
	return time.Time{}
}

// FailureAction returns what a failure does to the update of s. Docker's default, a pause, could leave its routes
// without a task, so a version that does not serve them is rolled back. A stack's deploy decides that for itself.
func FailureAction(v *state.View, s *state.Service, reason api.VerdictReason) string {
	action := Config(s).FailureAction
	hasNoPolicy := s.Spec.UpdateConfig == nil || s.DefaultFailureAction
	prefersRollback := reason == api.VerdictPortClosed || (reason.OfResponses() && hasNoPolicy)
	if action != swarm.UpdateFailureActionPause || !prefersRollback || rollingBack(s) {
		return action
	}
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	if stack != nil && stack.Phase != stackspec.Deployed && stack.Phase != stackspec.RolledBack {
		return action
	}
	return swarm.UpdateFailureActionRollback
}

// Decide is Next with the verdict on the update. It also returns the changes to that.
func Decide(v *state.View, s *state.Service, slots []Slot, now time.Time) (Step, []state.Change) {
	if until := AwaitsBaseline(v, s, now); !until.IsZero() {
		return Step{Due: until}, nil
	}
	step := Next(s, slots, now)
	if failed := v.Task(step.FailedTask); failed != nil {
		reason, message := taskFault(failed)
		return fail(s, failed, FailureAction(v, s, reason)), v.FailVerdict(s, reason, message, now)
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
