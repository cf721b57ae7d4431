package control

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// firstTrial returns the trial of a new service. Only one with routes has anything to report besides its tasks.
func (p *Proposal) firstTrial() *state.UpdateTrial {
	if !p.Routed() || query.IsJob(p.Spec.Mode) {
		return nil
	}
	return &state.UpdateTrial{Revision: p.Revision, StartedAt: p.Now.Round(0).UTC()}
}

// updateTrial continues, ends or starts the trial of s, the revised proposal.
func (p *Proposal) updateTrial(v *state.View, old, s *state.Service) {
	s.Trial = p.nextTrial(v, old, s)
	if s.Trial == nil || s.Rollout.TwoSets() {
		return
	}
	last := v.VerdictOf(old)
	if last.Is(api.VerdictFailed) && last.Reason.OfResponses() {
		s.PreviousSpec = old.PreviousSpec // no rollback is to restore the rejected version
		s.PreviousRevision = old.PreviousRevision
	}
	// Scaling must not end the update, whose failure action would no longer apply.
	isStillJudged := s.Trial == old.Trial && s.ComparesResponses() && last.Is(api.VerdictPending)
	if isStillJudged && s.UpdateStatus == nil && update.Active(old) {
		s.UpdateStatus = old.UpdateStatus
		s.UpdateResumed = old.UpdateResumed
	}
}

func (p *Proposal) nextTrial(v *state.View, old, s *state.Service) *state.UpdateTrial {
	if query.IsJob(s.Spec.Mode) {
		return nil
	}
	current := &state.Revision{Spec: old.Spec, Run: v.RunOf(old)}
	returnsToOldSet := old.Rollout.TwoSets() && p.rolloutEffect(v, old) == returnsToOld
	switch {
	case sameExceptRestarts(current, &state.Revision{Spec: s.Spec, Run: p.Run}):
		return retriedTrial(v, old, p.Now)
	case p.Rolling, returnsToOldSet:
		return nil
	}
	next := &state.UpdateTrial{Revision: s.Revision, Previous: s.PreviousRevision, StartedAt: p.Now.Round(0).UTC()}
	// A failure must not restore a version that has never passed.
	if last := v.VerdictOf(old); (last.Is(api.VerdictFailed) || last.Is(api.VerdictPending)) && last.Previous != 0 {
		next.Previous = last.Previous
	}
	return next
}

// retriedTrial starts the trial of s again if it has failed.
func retriedTrial(v *state.View, s *state.Service, now time.Time) *state.UpdateTrial {
	if !v.VerdictOf(s).Is(api.VerdictFailed) {
		return s.Trial
	}
	next := *s.Trial
	next.StartedAt = now.Round(0).UTC()
	return &next
}

// resumedTrial forgives the responses that have paused an update.
func resumedTrial(v *state.View, s *state.Service, now time.Time) *state.UpdateTrial {
	next := retriedTrial(v, s, now)
	if next != s.Trial && v.VerdictOf(s).Reason.OfResponses() {
		next.Accepted = true
	}
	return next
}

func sameExceptRestarts(a, b *state.Revision) bool {
	restarted := b.Spec
	restarted.TaskTemplate.ForceUpdate = a.Spec.TaskTemplate.ForceUpdate
	return a.DifferenceTo(&restarted, b.Run) != state.Differs
}

// RestartRollbackWarnings names the earlier version if the rollback that results in s undoes only a restart.
func RestartRollbackWarnings(before *state.View, s *state.Service) []string {
	before = before.Whole() // redacted specs cannot be compared
	old := before.Service(s.ID)
	if old == nil || old.Spec.TaskTemplate.ForceUpdate == s.Spec.TaskTemplate.ForceUpdate {
		return nil
	}
	current := &state.Revision{Spec: old.Spec, Run: before.RunOf(old)}
	var earlier uint64
	isRestart := false
	for r := range before.Revisions(s.ID) {
		isSameVersion := sameExceptRestarts(current, r)
		if r.DifferenceTo(&s.Spec, r.Run) != state.Differs {
			isRestart = isSameVersion
		}
		if !isSameVersion {
			earlier = r.Number
		}
	}
	if !isRestart {
		return nil
	}
	warning := "this rollback undoes only a restart, so service " + s.Spec.Name + " keeps its version"
	if earlier != 0 {
		warning += fmt.Sprintf(`; to restore the one before it, run "shoal service rollback --to %d %s"`, earlier, s.Spec.Name)
	}
	return []string{warning}
}

// PlanUpdateFailure stores the failed verdict on s, and pauses its update or rolls it back.
func PlanUpdateFailure(v *state.View, s *state.Service, reason api.VerdictReason, message string, now time.Time) []state.Change {
	changes := v.FailVerdict(s, reason, message, now)
	if s.Rollout.TwoSets() {
		return append(changes, PlanAbort(v, v.RolloutGroup(s), message, now)...)
	}
	next := *s
	next.UpdateFailedTask = ""
	next.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStatePaused, StartedAt: &s.Trial.StartedAt, Message: message}
	if !aimAtLastGood(v, &next) || update.FailureAction(v, s) != swarm.UpdateFailureActionRollback {
		return append(changes, state.Put(&next))
	}
	next.UpdateStatus.State = swarm.UpdateStateRollbackStarted
	return append(changes, undoUpdate(v, v, next)...)
}

// aimAtLastGood makes the version that a failed one was compared with the target of the rollback of s, a copy.
// Scaling or another failed update may have made revisions since. It returns false if there is no such version.
func aimAtLastGood(v *state.View, s *state.Service) bool {
	verdict := v.VerdictOf(s)
	if !verdict.Is(api.VerdictPending) && !verdict.Is(api.VerdictFailed) {
		return false
	}
	good := v.Revision(s.ID, verdict.Previous)
	if good != nil && good.Number != s.PreviousRevision {
		s.PreviousSpec = new(good.Spec)
		s.PreviousSpec.Mode = s.Spec.Mode
		s.PreviousRevision = good.Number
	}
	return good != nil
}
