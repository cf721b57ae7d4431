package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyOfRuns(t *testing.T) {
	now := time.Date(2025, 6, 1, 0, 0, 0, 0, time.UTC)
	run := func(s jobspec.State) *state.JobRun {
		return &state.JobRun{ID: "r1", ServiceID: "job", Number: 1, Revision: 1, Status: jobspec.Status{State: s, StartedAt: now.Add(-time.Hour)}}
	}
	task := func(status taskstate.Status) *state.Task {
		return statetest.Task("t1", "job", 0, "n1", func(t *state.Task) {
			t.JobIteration, t.Desired, t.Status = &swarm.Version{Index: 1}, taskstate.Complete, status
		})
	}
	skipped := &state.JobRun{ID: "r2", CreatedAt: now, ServiceID: "job", Number: 2, Revision: 1, Status: jobspec.Status{State: jobspec.Skipped}}
	running, failed, busy := run(jobspec.Running), run(jobspec.Failed), task(taskstate.Status{State: taskstate.Running})
	for name, tc := range map[string]struct {
		objects []state.Object
		fixes   []string
		not     string
	}{
		"running":  {[]state.Object{running, busy}, nil, "job stop"},
		"hung":     {[]state.Object{running, busy, skipped}, []string{"shoal job stop job", "deadline"}, "logs"},
		"no node":  {[]state.Object{running}, []string{"--label-add disk=ssd n1", "shoal job stop job"}, "logs"},
		"deadline": {[]state.Object{failed}, []string{"--label-add disk=ssd n1"}, "logs"},
		"exited":   {[]state.Object{failed, task(taskstate.Status{State: taskstate.Failed, ContainerID: "c1", ExitCode: 1})}, []string{"shoal job logs job r1"}, "job stop"},
		"no image": {[]state.Object{failed, task(taskstate.Status{State: taskstate.Rejected, Err: "No such image"})}, []string{"check the name and tag"}, "logs"},
		"no command": {
			[]state.Object{failed, task(taskstate.Status{State: taskstate.Failed, ContainerID: "c1", Reason: taskstate.ReasonStartFailed, Err: "starting container failed: executable file not found"})},
			[]string{"check the command"},
			"logs",
		},
	} {
		s, revision := statetest.Service("job", 0, func(s *swarm.ServiceSpec) {
			s.Mode, s.Labels[jobspec.Label] = swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}}, "@hourly"
			s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.labels.disk==ssd"}}
		})
		objects := append([]state.Object{s, revision, statetest.Node("n1"), &state.Cluster{FeatureLevel: state.Level}, &state.Job{ServiceID: "job", NextNumber: 3}}, tc.objects...)
		why, err := Explainer{}.Why(t.Context(), statetest.View(objects...), "job", now)
		fixes := strings.Join(why.Fixes, "\n")
		if err != nil || strings.Contains(fixes, tc.not) {
			t.Errorf("%s: fixes %q, error %v", name, why.Fixes, err)
		}
		for _, want := range tc.fixes {
			if !strings.Contains(fixes, want) {
				t.Errorf("%s: fixes %q lack %q", name, why.Fixes, want)
			}
		}
	}
}
