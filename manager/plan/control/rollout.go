package control

import (
	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// rolloutEffect is what a proposal means to the sets of tasks of a service.
type rolloutEffect int

const (
	keepsTasks   rolloutEffect = iota
	returnsToOld               // the old set of an update serves for it
	rollsTasks
	startsRollout
)

func (p *Proposal) rolloutEffect(v *state.View, old *state.Service) rolloutEffect {
	strategy, current := v.UpdateStrategy(&p.Service), &state.Revision{Spec: old.Spec, Run: v.RunOf(old)}
	stopped := p.Replicas() == 0 || old.Replicas() == 0 && !old.WakesOnConnection()
	proposed := &state.Revision{Spec: p.Spec, Run: p.Run}
	switch {
	case current.DifferenceTo(&p.Spec, p.Run) == state.DiffersNot:
		return keepsTasks
	case (old.Rollout.Pending() || retainedServe(v, old)) && v.PreviousRevision(old).SameVersion(&p.Spec, p.Run):
		return returnsToOld
	case strategy.IsZero() || p.Rolling || stopped || sameExceptRestarts(activeRevision(v, old), proposed):
		return rollsTasks
	case singleVersion(v, &p.Spec, p.Run) != "": // a label from an earlier release, or a claim that has changed
		return rollsTasks
	}
	return startsRollout
}

// activeRevision returns the revision of the tasks that have the traffic.
func activeRevision(v *state.View, s *state.Service) *state.Revision {
	if s.ActiveRevision() != s.Revision {
		return v.PreviousRevision(s)
	}
	return &state.Revision{Number: s.Revision, Spec: s.Spec, Run: v.RunOf(s)}
}

// updateRollout continues, ends or starts a canary or blue-green update in s, the revised proposal. That is part of
// the same change as the revision, so no task of it ever gets traffic by default.
func (p *Proposal) updateRollout(v *state.View, old, s *state.Service) {
	strategy := v.UpdateStrategy(s)
	if strategy.IsZero() && old.Rollout == nil {
		return
	}
	effect := p.rolloutEffect(v, old)
	switch {
	case effect == keepsTasks:
		keepRollout(old, s)
	case effect == returnsToOld:
		s.Rollout = new(v.EndRollout(old, rollout.Aborted, "the old version was restored", p.Now))
	case old.Rollout.Pending():
		s.Rollout = new(v.EndRollout(old, rollout.Aborted, "another update replaced it", p.Now))
		s.PreviousSpec, s.PreviousRevision = old.PreviousSpec, old.PreviousRevision
	case old.Rollout.TwoSets():
		s.Rollout = new(v.EndRollout(old, rollout.Promoted, "", p.Now))
	case !retiring(v, old):
		s.Rollout = nil
	}
	if effect == startsRollout {
		s.SetRollout(rollout.Status{
			Strategy: strategy.WithDefaults(query.Proxied(s)), Phase: rollout.Starting, Revision: s.Revision,
			Retired: query.Deref(s.Rollout).Retired, StartedAt: p.Now, Since: p.Now,
		})
	}
}

// keepRollout keeps the old set as the previous spec. Scaling applies to both sets, and so outlasts an abort.
func keepRollout(old, s *state.Service) {
	if !old.Rollout.TwoSets() {
		return
	}
	s.PreviousSpec, s.PreviousRevision, s.UpdateStatus = new(*old.PreviousSpec), old.PreviousRevision, old.UpdateStatus
	if s.Replicas() != old.Replicas() {
		s.PreviousSpec.Mode = s.Spec.Mode
	}
}

// retiring reports whether the orchestrator has yet to stop a retired task.
func retiring(v *state.View, s *state.Service) bool {
	for t := range v.TasksOfService(s.ID) {
		if t.Desired < taskstate.Shutdown && s.RoleOf(t) == rollout.Retired {
			return true
		}
	}
	return false
}

// retainedServe reports whether s retains old tasks that can take its traffic. A migration may have broken them.
func retainedServe(v *state.View, s *state.Service) bool {
	if query.Deref(s.Rollout).Phase != rollout.Retaining {
		return false
	}
	for t := range v.TasksOfService(s.ID) {
		if s.RoleOf(t) == rollout.Retained && disruption.Available(v, t) {
			return true
		}
	}
	return s.Replicas() == 0
}
