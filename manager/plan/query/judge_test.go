package query

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// judged is what Judge says of the service web in a view, some time after all of
// it was written.
func judgedAfter(after time.Duration, objs ...state.Object) (stackspec.Progress, time.Time) {
	v := statetest.View(append([]state.Object{statetest.Node("n1"), statetest.Node("dead", statetest.Down)}, objs...)...)
	return Judge(v, v.Service("web"), time.Now().Add(after))
}

func TestJudge(t *testing.T) {
	type option = func(*state.Task)
	ended := func(s taskstate.State, err string) option {
		return func(t *state.Task) { t.Status.State, t.Status.Err, t.Desired = s, err, taskstate.Shutdown }
	}
	quick := func(n int, s taskstate.State) option {
		return func(t *state.Task) { t.Restarts.Quick, t.Status.State, t.Status.Err = n, s, "no route to db" }
	}
	task := func(slot int, node string, options ...option) *state.Task {
		return statetest.Task("t"+string(rune('a'+slot))+node, "web", slot, node, options...)
	}
	update := func(s swarm.UpdateState, previous bool) func(*state.Service) {
		return func(svc *state.Service) {
			svc.UpdateStatus = &swarm.UpdateStatus{State: s, Message: "task t1 failed"}
			if previous {
				svc.PreviousSpec = &svc.Spec
			}
		}
	}
	once := func(s *state.Service) {
		s.Spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	}
	for _, c := range []struct {
		name    string
		global  bool
		change  func(*state.Service)
		tasks   []*state.Task
		after   time.Duration
		want    string // "converged", "failed" or "waits"
		message string
	}{
		{name: "all run for long enough", tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, after: 6 * time.Second, want: "converged"},
		{name: "all run since a moment", tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, after: time.Second, want: "waits", message: "2 of 2 tasks run"},
		{name: "one is missing", tasks: []*state.Task{task(1, "n1")}, after: time.Minute, want: "waits", message: "1 of 2 tasks run"},
		{name: "one is on a node that is down", tasks: []*state.Task{task(1, "n1"), task(2, "dead")}, after: time.Minute, want: "waits"},
		{
			name: "one has no node", after: time.Minute, want: "waits", message: "1 of 2 tasks running; no suitable node",
			tasks: []*state.Task{task(1, "n1"), task(2, "", func(t *state.Task) { t.Status = taskstate.Status{State: taskstate.Pending, Err: "no suitable node"} })},
		},
		{name: "one crashes for the second time", tasks: []*state.Task{task(1, "n1"), task(2, "n1", quick(2, taskstate.Ready))}, after: time.Minute, want: "waits"},
		{name: "one is tried for the second time", tasks: []*state.Task{
			task(1, "n1"), task(2, "dead", ended(taskstate.Failed, "no such device")),
			task(2, "n1", func(t *state.Task) { t.Restarts.Count, t.Status.State, t.Status.Err = 1, taskstate.Preparing, "" }),
		}, after: time.Minute, want: "waits", message: "1 of 2 tasks running; no such device"},
		{name: "the next one is on its way", tasks: []*state.Task{
			task(1, "n1"), task(2, "dead", ended(taskstate.Failed, "no such device")),
			task(2, "n1", quick(5, taskstate.Preparing), func(t *state.Task) { t.Status.Err = "" }),
		}, want: "failed", message: "keep failing: no such device"},
		{name: "one crashes all the time", tasks: []*state.Task{task(1, "n1"), task(2, "n1", quick(5, taskstate.Ready))}, want: "failed", message: "keep failing: no route to db"},
		{name: "one crashed, and runs", tasks: []*state.Task{task(1, "n1"), task(2, "n1", quick(4, taskstate.Running))}, after: time.Minute, want: "converged"},
		{name: "one is let be", tasks: []*state.Task{task(1, "n1"), task(2, "n1", ended(taskstate.Failed, "exit 1"))}, after: 3 * time.Second, want: "failed", message: "exit 1"},
		{name: "one was let be a moment ago", tasks: []*state.Task{task(1, "n1"), task(2, "n1", ended(taskstate.Failed, "exit 1"))}, after: time.Second, want: "waits"},
		{
			name: "one was let be before the service shrank", after: time.Minute, want: "converged",
			tasks: []*state.Task{task(1, "n1"), task(2, "n1"), task(3, "n1", ended(taskstate.Failed, "exit 1"))},
		},
		{name: "all have done their work", change: once, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1", ended(taskstate.Complete, ""))}, after: time.Minute, want: "converged"},
		{name: "all have done their work, which would be tried again", change: func(s *state.Service) {
			s.Spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure}
		}, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1", ended(taskstate.Complete, ""))}, after: time.Minute, want: "converged"},
		{name: "one has done its work, and one is at it", change: once, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1")}, after: time.Minute, want: "converged"},
		{name: "one has done its work, and one has not begun", change: once, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, ""))}, after: time.Minute, want: "waits"},
		{name: "exited tasks wait for the update", after: time.Minute, want: "waits", change: func(s *state.Service) {
			once(s)
			s.Revision, s.Spec.TaskTemplate.ForceUpdate = 2, 1
		}, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1", ended(taskstate.Failed, "exit 1"))}},
		{name: "one could not do its work", change: once, tasks: []*state.Task{task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1", ended(taskstate.Failed, "exit 1"))}, after: time.Minute, want: "failed", message: "exit 1"},
		{name: "its update is paused", change: update(swarm.UpdateStatePaused, true), tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, want: "failed", message: "task t1 failed"},
		{name: "its update rolled itself back", change: update(swarm.UpdateStateRollbackCompleted, false), after: time.Minute, tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, want: "failed", message: "rolled back"},
		{name: "somebody rolled it back", change: update(swarm.UpdateStateRollbackCompleted, true), after: time.Minute, tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, want: "converged"},
		{name: "its update goes on", change: update(swarm.UpdateStateUpdating, true), after: time.Minute, tasks: []*state.Task{task(1, "n1"), task(2, "n1")}, want: "waits"},
		{
			name: "old tasks do not count", after: time.Minute, want: "waits", message: "0 of 2 new tasks running, 2 old still running",
			change: func(s *state.Service) {
				c := *s.Spec.TaskTemplate.ContainerSpec
				c.Image = "web:2"
				s.Revision, s.Spec.TaskTemplate.ContainerSpec = 2, &c
			},
			tasks: []*state.Task{task(1, "n1"), task(2, "n1")},
		},
		{name: "a global service runs everywhere", global: true, tasks: []*state.Task{task(0, "n1")}, after: time.Minute, want: "converged"},
		{name: "a global task is on a node that is down", global: true, tasks: []*state.Task{task(0, "n1"), task(0, "dead")}, after: time.Minute, want: "converged"},
		{name: "a global task just failed, with a short monitor period", global: true, change: func(s *state.Service) {
			s.Spec.UpdateConfig = &swarm.UpdateConfig{Monitor: time.Millisecond}
		}, tasks: []*state.Task{task(0, "n1", ended(taskstate.Failed, "exit 1"))}, after: time.Second, want: "waits"},
		{name: "run-once tasks are complete and a surplus slot failed", change: once, after: time.Minute, want: "converged", tasks: []*state.Task{
			task(1, "n1", ended(taskstate.Complete, "")), task(2, "n1", ended(taskstate.Complete, "")), task(3, "n1", ended(taskstate.Failed, "exit 1")),
		}},
		{name: "a global service failed somewhere", global: true, tasks: []*state.Task{task(0, "n1", ended(taskstate.Rejected, "no such image"))}, after: time.Minute, want: "failed", message: "no such image"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, r := statetest.Service("web", 2)
			if c.global {
				s, r = statetest.Service("web", 0, statetest.Global)
			}
			if c.change != nil {
				c.change(s)
			}
			objs := []state.Object{s, r}
			for _, task := range c.tasks {
				objs = append(objs, task)
			}
			got, due := judgedAfter(c.after, objs...)
			state := map[bool]string{true: "converged", false: "waits"}[got.Converged]
			if got.Failed {
				state = "failed"
			}
			if state != c.want || !strings.Contains(got.Message, c.message) {
				t.Errorf("%s: %+v, want %s %q", state, got, c.want, c.message)
			}
			if state == "waits" && c.after < 5*time.Second && due.IsZero() {
				t.Error("nothing calls for another look")
			}
		})
	}
}

func TestJudgeOfAJob(t *testing.T) {
	job, r := statetest.Service("web", 0, func(s *swarm.ServiceSpec) {
		s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(1)), TotalCompletions: new(uint64(2))}}
	})
	job.JobStatus = &swarm.JobStatus{JobIteration: swarm.Version{Index: 1}}
	task := func(slot int, run uint64, s taskstate.State) *state.Task {
		return statetest.Task("t"+string(rune('a'+slot))+string(rune('0'+run)), "web", slot, "n1", func(t *state.Task) {
			t.JobIteration, t.Status.State, t.Desired = &swarm.Version{Index: run}, s, taskstate.Complete
		})
	}
	old := []state.Object{job, r, task(0, 0, taskstate.Complete), task(1, 0, taskstate.Complete)}
	if got, _ := judgedAfter(time.Minute, append(old, task(0, 1, taskstate.Complete), task(1, 1, taskstate.Running))...); got.Converged || got.Failed {
		t.Errorf("with one of two complete: %+v", got)
	}
	if got, _ := judgedAfter(0, append(old, task(0, 1, taskstate.Complete), task(1, 1, taskstate.Complete))...); !got.Converged {
		t.Errorf("with all complete: %+v", got)
	}
}
