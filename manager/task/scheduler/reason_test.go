package scheduler

import (
	"testing"

	"shoal/core/taskstate"
	"shoal/raftstore/state/statetest"
)

func TestOnlyAPendingTaskHasTheReasonNoNode(t *testing.T) {
	store := storeOf(nil, service("web"), pending("web", 1))
	settle(t, store, "web")
	if s := store.View().Task("web.001").Status; s.Reason != taskstate.ReasonNoNode {
		t.Errorf("pending: %+v", s)
	}
	store.Put(statetest.Node("n1"))
	settle(t, store, "web")
	if s := store.View().Task("web.001").Status; s.Reason != taskstate.NoReason {
		t.Errorf("assigned: %+v", s)
	}
}
