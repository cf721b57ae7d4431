package scheduler

import (
	"testing"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestNodesWithABrokenPathComeLast(t *testing.T) {
	store := storeOf([]state.Object{statetest.Node("empty"), statetest.Node("busy")}, service("web"), service("other"),
		[]state.Object{statetest.Task("load", "other", 1, "busy"), statetest.Task("new", "web", 1, "", statetest.Observed(taskstate.Pending))})
	following := newNodeSet()
	want := func(when, nodeID string) {
		t.Helper()
		for name, nodes := range map[string]*nodeSet{"the leader": following, "a new leader": newNodeSet()} {
			nodes.sync(store.View(), time.Now())
			if decisions := plan(nodes, time.Now()); len(decisions) != 1 || decisions[0].nodeID != nodeID {
				t.Errorf("%s, %s decides %+v; want node %s", when, name, decisions, nodeID)
			}
		}
	}
	breakPath := func(nodeID string) {
		object := api.ProblemObject{Type: api.ObjectNode, ID: nodeID}
		store.Put(&state.Problem{Problem: api.Problem{ID: "path/" + nodeID, Kind: notify.PathBroken, Object: object}})
	}
	want("at first", "empty")
	breakPath("empty")
	want("with a broken path", "busy")
	breakPath("busy")
	want("without a better node", "empty")
	store.Apply(state.Delete(state.KindProblem, "path/busy"))
	store.Apply(state.Delete(state.KindProblem, "path/empty"))
	want("after the repair", "empty")
}
