package scheduler

import (
	"testing"

	"shoal/internal/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestReasonIsStoredOnlyAfterFinalization(t *testing.T) {
	for level, want := range map[int]taskstate.Reason{2: taskstate.NoReason, 3: taskstate.ReasonNoNode} {
		store := storeOf([]state.Object{&state.Cluster{FeatureLevel: level}}, service("web"), pending("web", 1))
		settle(t, store, "web")
		if s := store.View().Task("web.001").Status; s.Reason != want || s.Cause() != taskstate.ReasonNoNode {
			t.Errorf("level %d, pending: %+v", level, s)
		}
		store.Put(statetest.Node("n1"))
		settle(t, store, "web")
		if s := store.View().Task("web.001").Status; s.Cause() != taskstate.NoReason {
			t.Errorf("level %d, assigned: %+v", level, s)
		}
	}
}
