package query

import (
	"time"

	"shoal/internal/taskstate"
	"shoal/manager/controller"
	"shoal/manager/orchestrator/update"
	"shoal/raftstore/state"
)

// stallTime is how long pulling an image and starting a task may take, beyond the times that a service declares.
const stallTime = 10 * time.Minute

// Stall returns when a change of services last made progress, and how long their next step may take.
// Counting from the start instead would fail a long update of many replicas.
func Stall(v *state.View, startedAt time.Time, services ...*state.Service) (since time.Time, limit time.Duration) {
	since = startedAt
	for _, s := range services {
		limit = max(limit, stepTime(v, s))
		since = controller.Later(since, Deref(Deref(s.UpdateStatus).CompletedAt))
		since = controller.Later(since, Deref(s.Rollout).Since)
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
