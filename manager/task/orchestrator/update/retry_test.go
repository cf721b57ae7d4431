package update

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

func TestUpdateWaitsForRetries(t *testing.T) {
	attempt := func(restarts uint64, s taskstate.State, ago time.Duration) *state.Task {
		t := made("t", s, ago, -1)
		if t.Restarts.Count, t.Desired = restarts, taskstate.Running; s.Terminal() {
			t.Desired = taskstate.Shutdown
		}
		return t
	}
	failed := attempt(0, taskstate.Failed, time.Minute)
	looped := attempt(0, taskstate.Failed, 0)
	looped.Status.CrashLoop, looped.StartAfter = true, now().Add(-time.Minute)
	for name, c := range map[string]struct {
		made             []*state.Task
		advances, pauses bool
	}{
		"the replacement is starting":    {made: []*state.Task{failed, attempt(1, taskstate.Starting, 0)}},
		"the replacement is monitored":   {made: []*state.Task{failed, attempt(1, taskstate.Running, time.Second)}},
		"the replacement is stable":      {made: []*state.Task{failed, attempt(1, taskstate.Running, 10*time.Second)}, advances: true},
		"no retries are left":            {made: []*state.Task{failed, attempt(2, taskstate.Failed, 0), attempt(3, taskstate.Ready, 0)}, pauses: true},
		"it was retried within the task": {made: []*state.Task{looped, attempt(1, taskstate.Ready, 0)}, pauses: true},
		"the task is not restarted":      {made: []*state.Task{failed}, pauses: true},
		"a rejected task is not waited":  {made: []*state.Task{attempt(0, taskstate.Rejected, 0), attempt(1, taskstate.Ready, 0)}, pauses: true},
	} {
		s := service(swarm.UpdateStateUpdating, &swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionPause})
		s.Scheduling = &schedspec.Policy{UpdateRetries: 2}
		step := Next(s, []Slot{{Made: c.made}, {Dirty: true}}, now())
		if paused := step.Status != nil && step.Status.State == swarm.UpdateStatePaused; paused != c.pauses || len(step.Replace) > 0 != c.advances {
			t.Errorf("%s: got %+v", name, step)
		}
	}
}
