package explain

import (
	"testing"
	"time"

	"shoal/internal/id"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyNamesTheLimitOnWaitingTasks(t *testing.T) {
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1", statetest.Drained))
	for name, replicas := range map[string]uint64{"large": 1_000_000, "small": 2} {
		store.Put(statetest.Service(name, replicas))
		for range 4 {
			changes, _ := orchestrator.Preview(store.View(), name, time.Now(), id.New)
			store.Apply(changes...)
			store.Apply(scheduler.Preview(store.View(), time.Now())...)
		}
	}
	wantWhy(t, store.View(), "large", "0 of 1000000 running", "pending: 5000", "at most 5000 tasks", "drain")
	wantWhy(t, store.View(), "small", "pending: 2", "!at most")
}
