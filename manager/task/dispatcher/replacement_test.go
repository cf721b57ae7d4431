package dispatcher

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOnlyReplacementsAreCheckedEarly(t *testing.T) {
	type change = func(*state.Task)
	onNetwork := func(t *state.Task) { t.Networks = []state.TaskNetwork{{NetworkID: "front"}} }
	ran := func(t *state.Task) { t.RunningSince = 7 }
	job := func(t *state.Task) { t.JobIteration = &swarm.Version{} }
	mounting := func(id string) change {
		return func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: id}} }
	}
	inSlot := func(slot int, node string) change {
		return func(t *state.Task) {
			t.Slot = slot
			t.NodeID = node
		}
	}
	failed := statetest.Observed(taskstate.Failed)
	for name, c := range map[string]struct {
		earlier, next []change
		want          bool
	}{
		"an update":               {want: true},
		"another replica":         {next: []change{inSlot(2, "n1")}},
		"after a crash":           {earlier: []change{onNetwork, ran, failed}, want: true},
		"after a failed start":    {earlier: []change{onNetwork, statetest.Observed(taskstate.Shutdown)}},
		"with the same volume":    {earlier: []change{mounting("a")}, next: []change{mounting("a")}, want: true},
		"with a new volume":       {earlier: []change{mounting("a")}, next: []change{mounting("b")}},
		"global, on a new node":   {earlier: []change{inSlot(0, "n1")}, next: []change{inSlot(0, "n2")}},
		"global, on the old node": {earlier: []change{inSlot(0, "n1")}, next: []change{inSlot(0, "n1")}, want: true},
		"a job":                   {next: []change{job}},
	} {
		cluster := &state.Cluster{FeatureLevel: state.Level}
		cluster.ID = "cluster"
		service, revision := statetest.Service("web", 2)
		next := statetest.Task("next", "web", 1, "n1", append(c.next, statetest.Observed(taskstate.Assigned))...)
		v := statetest.View(cluster, service, revision, statetest.Task("earlier", "web", 1, "n1", c.earlier...), next)
		if got := isReplacement(v, next); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestConfirmationDoesNotRestartTheMonitorPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &state.Cluster{FeatureLevel: state.Level}
		cluster.ID = "cluster"
		store := statetest.New(cluster, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1", statetest.Observed(taskstate.Starting)))
		for i, step := range []struct {
			status taskstate.Status
			want   time.Duration // since the last change that counts
		}{
			{taskstate.Status{Provisional: true}, 0},
			{taskstate.Status{}, time.Minute},
			{taskstate.Status{}, 2 * time.Minute},
			{taskstate.Status{UpdateLast: true}, 3 * time.Minute},
			{taskstate.Status{}, 4 * time.Minute},
			{taskstate.Status{NotReady: "readiness probe failed"}, 0},
			{taskstate.Status{}, 0},
		} {
			_ = backoff.Pause(t.Context(), time.Minute)
			step.status.State = taskstate.Running
			store.Apply(planStatuses(store.View(), []Status{{NodeID: "n1", TaskID: "t1", Status: step.status}})...)
			if got := time.Since(store.View().Task("t1").ChangedAt()); got != step.want {
				t.Errorf("step %d: changed %s ago, want %s", i, got, step.want)
			}
		}
	})
}
