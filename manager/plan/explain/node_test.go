package explain

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyANodeIsNotTheWorkerThatItShouldBe(t *testing.T) {
	named := func(n *state.Node) { n.Description.Hostname = "host-" + n.ID }
	v := statetest.View(
		statetest.Node("a", named, statetest.Manager), statetest.Node("c", named, statetest.Manager),
		statetest.Node("b", named, func(n *state.Node) { n.Role = swarm.NodeRoleManager }),
	)
	peers := []query.Peer{{NodeID: "a", Leader: true}, {NodeID: "b", Reachable: true}, {NodeID: "c", Addr: "192.0.2.3:2377"}}
	want := api.Why{
		Kind: "node", ID: "b", Name: "host-b", State: "manager, ready", DesiredState: "worker, ready", Cause: "no quorum",
		Evidence: []string{"manager host-c is unreachable at 192.0.2.3:2377"},
		Fixes:    []string{"restart host-c, or run `shoal node demote host-c` if it is permanently lost"},
	}
	if diff := cmp.Diff(want, explainNode(v, v.Node("b"), peers, "no quorum").Why); diff != "" {
		t.Errorf("while it waits (-want +got):\n%s", diff)
	}
	want = api.Why{Kind: "node", ID: "a", Name: "host-a", State: "manager, ready", DesiredState: "manager, ready"}
	if diff := cmp.Diff(want, explainNode(v, v.Node("a"), peers, "").Why); diff != "" {
		t.Errorf("at rest (-want +got):\n%s", diff)
	}
}
