package state_test

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

func TestConnection(t *testing.T) {
	ready := swarm.Node{Status: swarm.NodeStatus{State: swarm.NodeStateReady}}
	annotated := swarm.Node{Status: swarm.NodeStatus{State: swarm.NodeStateReady, Message: "not heard from"}}
	for name, test := range map[string]struct {
		node *state.Node
		want state.Connection
	}{
		"removed":               {nil, state.NodeRemoved},
		"not ready":             {&state.Node{Reachable: new(true)}, state.NodeDown},
		"no heartbeats":         {&state.Node{Node: ready, Reachable: new(false), Restarting: true}, state.NodeUnreachable},
		"restarting":            {&state.Node{Node: ready, Restarting: true}, state.NodeRestarting},
		"a message is no state": {&state.Node{Node: annotated, Reachable: new(true)}, state.NodeConnected},
		"stored below level 5":  {&state.Node{Node: annotated}, state.NodeUnreachable},
	} {
		if got := test.node.Connection(); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
