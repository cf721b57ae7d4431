package ca

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/pki"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestJoinWithDataPathAddr(t *testing.T) {
	atLevel := func(level int) *state.Cluster {
		return &state.Cluster{ClusterInfo: swarm.ClusterInfo{ID: "c1"}, FeatureLevel: level}
	}
	a := &application{nodeID: "n1", role: pki.RoleWorker, addr: "192.0.2.1:2377", dataPathAddr: netip.MustParseAddr("198.51.100.1")}
	if _, _, err := planJoin(statetest.View(atLevel(1)), a); !errdefs.IsFailedPrecondition(err) || !strings.Contains(err.Error(), "shoal cluster finalize") {
		t.Errorf("join at level 1: %v", err)
	}
	node, _, err := planJoin(statetest.View(atLevel(state.LevelDataPath)), a)
	if err != nil || node.DataPathAddr != a.dataPathAddr {
		t.Fatalf("join: %+v, %v", node, err)
	}
	a.dataPathAddr = netip.Addr{}
	node, changed, err := planJoin(statetest.View(atLevel(state.LevelDataPath), node), a)
	if err != nil || !changed || node.DataPathAddr.IsValid() {
		t.Errorf("second join without the address: %+v, changed %t, %v", node, changed, err)
	}
}
