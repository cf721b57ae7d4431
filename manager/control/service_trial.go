package control

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/orchestrator/update"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// firstTrial returns the trial of a new service. Only one with routes has anything to report besides its tasks.
func (p *Proposal) firstTrial(v *state.View) *state.UpdateTrial {
	if !v.HasLevel(state.LevelVerdicts) || !p.Routed() || query.IsJob(p.Spec.Mode) {
		return nil
	}
	return &state.UpdateTrial{Revision: 1, StartedAt: p.Now.Round(0).UTC()}
}

// nextTrial returns the trial of s, the revised proposal.
func (p *Proposal) nextTrial(v *state.View, old, s *state.Service) *state.UpdateTrial {
	if !v.HasLevel(state.LevelVerdicts) || query.IsJob(s.Spec.Mode) {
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
	previous := v.Revision(s.ID, s.Trial.Previous)
	if previous != nil && previous.Number != s.PreviousRevision { // scaling or a failed update has made a revision since
		next.PreviousSpec = new(previous.Spec)
		next.PreviousSpec.Mode = s.Spec.Mode
		next.PreviousRevision = previous.Number
	}
	if previous == nil || update.FailureAction(v, s, reason) != swarm.UpdateFailureActionRollback {
		return append(changes, state.Put(&next))
	}
	next.UpdateStatus.State = swarm.UpdateStateRollbackStarted
	return append(changes, undoUpdate(v, v, next)...)
}
