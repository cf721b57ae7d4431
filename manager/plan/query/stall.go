package query

import (
	"cmp"
	"time"

	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// stallTime is how long pulling an image and starting a task may take, beyond the times that a service declares.
const stallTime = 10 * time.Minute

// jobTime is how long a job without a deadline, such as a migration, may run.
const jobTime = time.Hour

// Stall returns when a change of services last made progress, and how long their next step may take.
// Counting from the start instead would fail a long update of many replicas.
func Stall(v *state.View, startedAt time.Time, services ...*state.Service) (since time.Time, limit time.Duration) {
	since = startedAt
	for _, s := range services {
		limit = max(limit, stepTime(v, s))
		since = controller.Later(since, Deref(Deref(s.UpdateStatus).CompletedAt))
		since = controller.Later(since, Deref(s.Rollout).Since)
		if IsJob(s.Spec.Mode) && !v.JobPolicy(s).Scheduled() {
			finishedAt, runLimit := jobProgress(v, s)
			since = controller.Later(since, finishedAt)
			limit = max(limit, runLimit)
		}
		if !update.Active(s) {
			continue
		}
		for t := range v.TasksOfService(s.ID) {
			if t.Status.State == taskstate.Running && t.Restarts.Count == 0 {
				since = controller.Later(since, t.StartAfter) // when the update saw it ready
			}
		}
	}
	return since, limit + stallTime
}

// ProgressDeadline returns when the deploy of a stack has stalled. That is the zero time while a job runs,
// an image is downloaded, data is copied or a rollout waits between its steps.
func ProgressDeadline(v *state.View, stack *state.Stack, services []*state.Service) (deadline time.Time, limit time.Duration) {
	since, limit := Stall(v, stack.Since, services...)
	for _, s := range services {
		for t := range v.TasksOfService(s.ID) {
			at, isWorking := taskProgress(v, s, t)
			if isWorking {
				return time.Time{}, 0
			}
			since = controller.Later(since, at)
		}
		for _, volume := range binding.WrittenBy(v, &s.Spec) {
			for op := range v.OperationsOfVolume(volume.ID) {
				if op.Background {
					continue
				}
				if !op.Done {
					return time.Time{}, 0
				}
				since = controller.Later(since, op.UpdatedAt)
			}
		}
	}
	return DeployDeadline(v, stack.Name, since, since.Add(limit)), limit
}

// taskProgress returns when a task last came further. A restart and a scheduled run are no progress of a deploy.
func taskProgress(v *state.View, s *state.Service, t *state.Task) (at time.Time, isWorking bool) {
	if v.JobPolicy(s).Scheduled() || t.Desired > taskstate.Complete || v.NodeGone(t.NodeID) {
		return time.Time{}, false
	}
	isDownloading := t.Status.State == taskstate.Preparing && t.Status.Err == ""
	isRunningJob := t.Status.State == taskstate.Running && IsJob(s.Spec.Mode)
	if t.Restarts.Count == 0 {
		at = t.Status.At
	}
	return at, isDownloading || isRunningJob
}

// jobProgress returns when a task of a job last completed, and how long the one that runs may take, if any.
func jobProgress(v *state.View, s *state.Service) (finishedAt time.Time, limit time.Duration) {
	for t := range v.TasksOfService(s.ID) {
		if t.Status.State == taskstate.Complete {
			finishedAt = controller.Later(finishedAt, t.ChangedAt())
		}
		if t.Status.State == taskstate.Running && t.Desired == taskstate.Complete {
			limit = cmp.Or(Deref(v.JobPolicy(s)).Deadline, jobTime)
		}
	}
	return finishedAt, limit
}

// stepTime adds up what a service allows for the replacement of one task.
func stepTime(v *state.View, s *state.Service) time.Duration {
	start := Deref(Deref(s.Spec.TaskTemplate.ContainerSpec).Healthcheck).StartPeriod
	if probe := Deref(Deref(v.RunOf(s)).Probes).Startup; probe != nil {
		start = max(start, probe.InitialDelay+time.Duration(probe.FailureThreshold)*probe.Period)
	}
	for _, r := range s.ActiveRoutes {
		start = max(start, time.Duration(r.PortCheck))
	}
	config := update.Config(s)
	return 2*state.StopGracePeriod(&s.Spec) + start + config.Monitor + config.Delay
}
