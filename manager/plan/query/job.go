package query

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// FindJob finds a service that is a job.
func FindJob(v *state.View, ref string) (*state.Service, error) {
	s, err := FindService(v, ref)
	if err == nil && !IsJob(s.Spec.Mode) {
		return nil, apierr.Invalid("service %s is not a job: its mode is %s; 'shoal job ls' lists the jobs", s.Spec.Name, ModeName(s.Spec.Mode))
	}
	return s, err
}

// JobUpdateStatus returns the update status that inspecting a service shows. Clients
// wait for the tasks of a job, and the Docker CLI stops early only for an update
// that is completed or paused. These stand for a job that will get no more tasks.
func JobUpdateStatus(v *state.View, s *state.Service) *swarm.UpdateStatus {
	result, final := v.JobResult(s)
	if !final {
		return s.UpdateStatus
	}
	if result.State != jobspec.Succeeded {
		return &swarm.UpdateStatus{State: swarm.UpdateStatePaused, StartedAt: &s.UpdatedAt, Message: runFailure(result)}
	}
	return &swarm.UpdateStatus{
		State: swarm.UpdateStateCompleted, StartedAt: &s.UpdatedAt, CompletedAt: &s.UpdatedAt, Message: cmp.Or(result.Message, "job complete"),
	}
}

func runFailure(result jobspec.Status) string {
	return fmt.Sprintf("the run %s: %s", result.State, result.Message)
}

// withJobResult replaces the progress of a job that has a final result.
func withJobResult(v *state.View, s *state.Service, p stackspec.Progress) stackspec.Progress {
	if result, final := v.JobResult(s); final {
		p.Converged = result.State == jobspec.Succeeded
		p.Failed, p.Message = !p.Converged, ""
		if p.Failed {
			p.Message = runFailure(result)
		}
	}
	return p
}

// scheduledStatus counts the active tasks of all runs of a scheduled job, and the
// completed tasks of the latest run that started.
func scheduledStatus(v *state.View, s *state.Service) *swarm.ServiceStatus {
	var latest uint64
	for r := range v.JobRuns(s.ID) {
		if !r.Status.StartedAt.IsZero() {
			latest = r.Number
		}
	}
	status := &swarm.ServiceStatus{}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.State == taskstate.Complete && t.JobIteration != nil && t.JobIteration.Index == latest {
			status.CompletedTasks++
		}
		if t.Desired <= taskstate.Complete && !t.Status.State.Terminal() {
			status.DesiredTasks++
		}
		if t.Status.State == taskstate.Running && !isDown(v, t.NodeID) {
			status.RunningTasks++
		}
	}
	return status
}

// JobsUsing yields the jobs with an active run that needs a version of a secret or
// config. The service itself may have stopped using it.
func JobsUsing(v *state.View, valueID string) iter.Seq[*state.Service] {
	return func(yield func(*state.Service) bool) {
		for revision := range v.RevisionsUsing(valueID) {
			s := v.Service(revision.ServiceID)
			for r := range v.JobRuns(revision.ServiceID) {
				if s != nil && r.Revision == revision.Number && r.Status.State.Active() && !yield(s) {
					return
				}
			}
		}
	}
}

// CompletedAt returns when the current version of a service that runs at each deploy has finished, or the zero time.
func CompletedAt(v *state.View, s *state.Service) (at time.Time) {
	runsToCompletion := converge.IsJob(&s.Spec) || converge.RunsOnce(&s.Spec)
	if !runsToCompletion || s.OneOff != nil {
		return at
	}
	if result, isFinal := v.JobResult(s); isFinal {
		if result.State == jobspec.Succeeded { // without a time if it has a schedule
			at = result.FinishedAt
		}
		return at
	}
	for t := range v.TasksOfService(s.ID) {
		isCurrent := v.DifferenceOf(s, t.Revision) != state.Differs
		if t.Status.State == taskstate.Complete && isCurrent && t.Status.At.After(at) {
			at = t.Status.At
		}
	}
	return at
}
