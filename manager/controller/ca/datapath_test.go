package ca

import (
	"net/netip"
	"testing"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestJoinWithDataPathAddr(t *testing.T) {
	cluster := &state.Cluster{ID: "c1", FeatureLevel: state.Level}
	a := &application{nodeID: "n1", role: pki.RoleWorker, level: state.Level, addr: "192.0.2.1:2377", dataPathAddr: netip.MustParseAddr("198.51.100.1")}
	node, _, err := planJoin(statetest.View(cluster), a)
	if err != nil || node.DataPathAddr != a.dataPathAddr {
		t.Fatalf("join: %+v, %v", node, err)
	}
	a.dataPathAddr = netip.Addr{}
	node, changed, err := planJoin(statetest.View(cluster, node), a)
	if err != nil || !changed || node.DataPathAddr.IsValid() {
		t.Errorf("second join without the address: %+v, changed %t, %v", node, changed, err)
	}
}
