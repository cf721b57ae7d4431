package state

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
)

// UpdateStrategy returns the setting, or else the strategy in valid labels.
func (v *View) UpdateStrategy(s *Service) (strategy rollout.Strategy) {
	if s.Strategy != nil {
		return *s.Strategy
	}
	if s.OneOff == nil {
		strategy, _ = rollout.FromLabels(s.Spec.Labels) // an earlier release may have accepted them
	}
	return strategy
}

// RoleOf returns the role of a task of s, which may be nil.
func (s *Service) RoleOf(t *Task) rollout.Role {
	if s == nil {
		return rollout.Active
	}
	return s.Rollout.RoleOf(t.Revision)
}

// SetRollout stores a step of an update in s, a copy, with the status that Docker's clients see.
func (s *Service) SetRollout(r rollout.Status) {
	s.Rollout = &r
	s.UpdateFailedTask = ""
	s.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating, StartedAt: &r.StartedAt, Message: r.String()}
	switch {
	case r.Pending():
	case r.Phase == rollout.Aborted:
		s.UpdateStatus.State = swarm.UpdateStateRollbackStarted
	case r.Strategy.BlueGreen != nil:
		s.UpdateStatus.State, s.UpdateStatus.CompletedAt = swarm.UpdateStateCompleted, &r.Since
	default:
		s.UpdateResumed = r.Since // the failures that the canary has tolerated do not count again
	}
}

// EndRollout returns the status of an update with two sets of tasks after one has been retired: the
// new set for the phase Aborted, and the old set for Promoted.
func (v *View) EndRollout(s *Service, phase rollout.Phase, reason string, now time.Time) rollout.Status {
	r := *s.Rollout
	r.Phase, r.Reason, r.Since, r.Weight, r.Paused, r.Retired = phase, reason, now, 0, false, nil
	for t := range v.TasksOfService(s.ID) {
		isNew := t.Revision >= r.Revision
		retired := s.RoleOf(t) == rollout.Retired || isNew == (phase == rollout.Aborted)
		if retired && t.Desired < taskstate.Remove && !slices.Contains(r.Retired, t.Revision) {
			r.Retired = append(r.Retired, t.Revision)
		}
	}
	return r
}

// RolloutGroup returns the services that switch and are aborted together with s, which is one of them.
func (v *View) RolloutGroup(s *Service) []*Service {
	stack, own := s.Spec.Labels[stackspec.Label], s.Rollout
	if stack == "" || own.Strategy.BlueGreen == nil {
		return []*Service{s}
	}
	var group []*Service
	for other := range v.ServicesOfStack(stack) {
		r := other.Rollout
		if !r.TwoSets() || r.Strategy.BlueGreen == nil || r.Pending() != own.Pending() {
			continue
		}
		if r.Pending() || r.Since.Equal(own.Since) {
			group = append(group, other)
		}
	}
	return group
}

// UndoUpdate makes the previous spec of s, a copy, its next revision, which it returns. Unlike a
// rollback that a user requests, it leaves no previous spec. Admission has yet to activate the routes.
func (v *View) UndoUpdate(s *Service) *Revision {
	failed, previous := *s, v.PreviousRevision(s)
	s.Spec = v.RestoredSpec(&failed, previous)
	s.RegistryAuth = previous.RegistryAuth
	if previous.Routing != nil {
		s.RestoreRouting(previous.Routing)
	}
	s.PreviousSpec, s.PreviousRevision, s.UpdateResumed = nil, 0, time.Time{}
	s.Trial = nil
	v.KeepReplicas(s, &failed)
	s.DropOrdinalSettings(previous.Run)
	return v.Revise(s, previous.Run, previous.Number)
}

// serviceValues includes the secrets and configs of the old set, whose tasks may have to start again.
func serviceValues(s *Service, yield func(string)) {
	valueKeys(&s.Spec, yield)
	if s.Rollout.TwoSets() && s.PreviousSpec != nil {
		valueKeys(s.PreviousSpec, yield)
	}
}
