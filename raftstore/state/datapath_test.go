package state_test

import (
	"net/netip"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestDataPathAddrRequiresItsLevel(t *testing.T) {
	node := statetest.Node("n1")
	node.DataPathAddr = netip.MustParseAddr("192.0.2.7")
	for level, allowed := range map[int]bool{0: false, 1: false, 2: true} {
		cluster := &state.Cluster{ClusterInfo: swarm.ClusterInfo{ID: "c1"}, FeatureLevel: level}
		if err := state.NewDraft(statetest.View(cluster)).Add([]state.Change{state.Put(node)}); (err == nil) != allowed {
			t.Errorf("existing cluster at level %d: %v", level, err)
		}
		if err := state.NewDraft(statetest.View()).Add([]state.Change{state.Put(cluster), state.Put(node)}); (err == nil) != allowed {
			t.Errorf("new cluster at level %d: %v", level, err)
		}
	}
}
