package control

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Steering is what a user may ask of an update, by the last part of the path:
// POST /shoal/v1/services/{id}/pause, and so on.
type Steering func(v *state.View, s *state.Service, now time.Time) ([]state.Change, error)

// Pause keeps an update, or a rollback, from replacing more tasks. What is
// being replaced comes to its end. Pausing again changes nothing.
func Pause(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
	if s.Rollout.Pending() {
		return pauseRollout(s, true, now), nil
	}
	if err := underway(v, s); err != nil {
		return nil, err
	}
	status := swarm.UpdateStatus{StartedAt: &now}
	if s.UpdateStatus != nil {
		status = *s.UpdateStatus
	}
	switch status.State {
	case swarm.UpdateStatePaused, swarm.UpdateStateRollbackPaused:
		return nil, nil
	case swarm.UpdateStateRollbackStarted:
		status.State, status.Message = swarm.UpdateStateRollbackPaused, "rollback paused by the user"
	default:
		status.State, status.Message = swarm.UpdateStatePaused, "update paused by the user"
	}
	return withStatus(s, status, s.UpdateResumed), nil
}

// Resume lets a paused update, or rollback, go on. Tasks that had failed
// before are forgiven. Resuming what goes on changes nothing.
func Resume(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
	if s.Rollout.Pending() {
		return pauseRollout(s, false, now), nil
	}
	if err := underway(v, s); err != nil {
		return nil, err
	}
	if s.UpdateStatus == nil {
		return nil, nil
	}
	status := *s.UpdateStatus
	switch status.State {
	case swarm.UpdateStatePaused:
		status.State, status.Message = swarm.UpdateStateUpdating, "update in progress"
	case swarm.UpdateStateRollbackPaused:
		status.State, status.Message = swarm.UpdateStateRollbackStarted, "rollback in progress"
	default:
		return nil, nil
	}
	resumed := *s
	resumed.Trial = resumedTrial(v, s, now)
	return withStatus(&resumed, status, now), nil
}

// Abort takes an update back: all tasks that it replaced are replaced again, as
// the rollback settings say.
func Abort(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
	if s.Rollout.TwoSets() || finishingCanary(s) {
		return abortByUser(v, v.RolloutGroup(s), now)
	}
	if err := underway(v, s); err != nil {
		return nil, err
	}
	if u := s.UpdateStatus; u != nil && (u.State == swarm.UpdateStateRollbackStarted || u.State == swarm.UpdateStateRollbackPaused) {
		return nil, apierr.RPCPrecondition("service %s is already rolling back: pause or resume the rollback, or update the service", s.Spec.Name)
	}
	next := Proposal{Service: *s, Now: now}
	if err := next.toPrevious(v, s.Spec.Name, "update aborted by the user"); err != nil {
		return nil, err
	}
	return next.acceptRollback(v, s)
}

// RollBack goes back to the revision that the request names, or to the previous
// spec.
func RollBack(to uint64) Steering {
	return func(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
		next := Proposal{Service: *s, Now: now}
		var err error
		if to == 0 {
			err = next.toPrevious(v, s.Spec.Name, "manually requested rollback")
		} else {
			err = next.toRevision(v, to)
		}
		if err != nil {
			return nil, err
		}
		return next.acceptRollback(v, s)
	}
}

func withStatus(s *state.Service, status swarm.UpdateStatus, resumed time.Time) []state.Change {
	next := *s
	next.UpdateStatus, next.UpdateResumed = &status, resumed
	next.UpdateFailedTask = ""
	return []state.Change{state.Put(&next)}
}

// underway refuses a service that is not being updated.
func underway(v *state.View, s *state.Service) error {
	switch u := s.UpdateStatus; {
	case query.IsJob(s.Spec.Mode):
		return apierr.RPCPrecondition("service %s is a job: job updates cannot be paused", s.Spec.Name)
	case u == nil && outdated(v, s): // accepted, and not begun yet
	case u == nil || u.CompletedAt != nil:
		return apierr.RPCPrecondition("service %s is not being updated", s.Spec.Name)
	}
	return nil
}

// outdated reports whether a task of the service is to be replaced.
func outdated(v *state.View, s *state.Service) bool {
	j := query.NewTaskJoin(v)
	for t := range v.TasksOfService(s.ID) {
		if t.Desired <= taskstate.Running && !j.UpToDate(t) {
			return true
		}
	}
	return false
}
