package node

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/manager/controller/ca"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/raftstore/state/statetest"
)

// A manager that was away does not know the leader that has joined since. It
// must let that one in, or it never learns of it.
func TestAManagerWithoutALeaderLetsUnknownManagersIn(t *testing.T) {
	h := newHall(t)
	cluster, err := ca.NewCluster(t.Context(), ca.Founding{}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cluster.ID = "c1"
	v := statetest.View(cluster, statetest.Node("m1"), statetest.Node("old"))
	// The log names m1 alone, so m2 waits for a leader.
	replica := manager.Replica{Dir: filepath.Join(t.TempDir(), "raft"), NodeID: "m1", Addr: "127.0.0.1:1", Key: make([]byte, 32)}
	if _, err := manager.Restore(replica, v, nil, manager.Known{}, time.Now().UTC()); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	mgr, err := manager.New(manager.Config{Dir: replica.Dir, Addr: "127.0.0.1:2", Key: replica.Key, Credential: h.credential("m2", pki.RoleManager), Raft: l})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := mgr.Run(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Run = %v", err)
		}
	}()
	m := newMember(testNode(t), &statedir.Record{NodeID: "m2"}, nil)
	m.inCharge = mgr
	for _, c := range []struct {
		nodeID, protocol string
		want             bool
	}{{"late", listener.ProtocolRaft, true}, {"m1", listener.ProtocolRaft, true}, {"late", listener.ProtocolHTTP, false}, {"m1", listener.ProtocolHTTP, true}} {
		err := m.allow(pki.Identity{NodeID: c.nodeID, Role: pki.RoleManager, ClusterID: "c1"}, c.protocol)
		if (err == nil) != c.want {
			t.Errorf("%s over %s: %v, want it let in: %v", c.nodeID, c.protocol, err, c.want)
		}
	}
}
