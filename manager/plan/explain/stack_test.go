package explain

import (
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

func TestTaskSummary(t *testing.T) {
	for want, progress := range map[string]stackspec.Progress{
		"idle":           {Converged: true, Desired: 1},
		"sleeping":       {Converged: true, Sleeping: true},
		"0 of 0 running": {Converged: true},
		"0 of 1 running": {Failed: true, Desired: 1},
		"2 of 2 running": {Converged: true, Running: 2, Desired: 2},
	} {
		if got := taskSummary(progress); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestARollbackIsExplainedOnce(t *testing.T) {
	const message = "service web: exit 1; automatic rollback to revision 1"
	whyService := func(id string) (api.Why, error) {
		return api.Why{Name: id, Cause: "starting", Evidence: []string{"the update is being rolled back: " + message, "the last deploy failed: " + message}}, nil
	}
	stack := stackspec.Stack{Phase: stackspec.RollingBack, Message: message, Services: []stackspec.Progress{
		{ID: "db", Name: "db", Running: 1, Desired: 1}, {ID: "web", Name: "web", Desired: 1},
	}}
	why, _ := Stack(stack, whyService)
	evidence := []string{message, "service db: 1 of 1 running", "service web: 0 of 1 running"}
	if why.Cause != "service web: starting" || !slices.Equal(why.Evidence, evidence) {
		t.Errorf("during the rollback: %+v", why)
	}
	stack.Phase = stackspec.RolledBack
	stack.Services = []stackspec.Progress{{Name: "web", Converged: true, Running: 1, Desired: 1}}
	if why, _ := Stack(stack, whyService); !strings.HasPrefix(why.Cause, "the rollback is complete") {
		t.Errorf("after the rollback: %+v", why)
	}
}

func TestWhatADeployWaitsFor(t *testing.T) {
	var job state.Service
	job.Spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
	for want, got := range map[string]string{
		"for the job to complete":                             awaited(&job, stackspec.Progress{Running: 1, Desired: 1}),
		"for the update: 1 of 2 new tasks running":            awaited(&state.Service{}, stackspec.Progress{Running: 1, Desired: 2, Message: "1 of 2 new tasks running"}),
		"until they have kept running for the monitor period": awaited(&state.Service{}, stackspec.Progress{Running: 2, Desired: 2}),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
