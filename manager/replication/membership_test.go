package replication

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/raftstore"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestPlanMembership(t *testing.T) {
	manager := func(id string) *state.Node {
		return statetest.Node(id, statetest.Manager, func(n *state.Node) { n.Addr = id + ":2377" })
	}
	worker := func(id string) *state.Node {
		return statetest.Node(id, func(n *state.Node) { n.Addr = id + ":2377" })
	}
	leaving := func(id string) *state.Node {
		n := worker(id)
		n.Role = swarm.NodeRoleManager
		return n
	}
	returning := func(id string) *state.Node {
		n := manager(id)
		n.Role = swarm.NodeRoleWorker
		return n
	}
	voter := func(id string) raftstore.Peer { return raftstore.Peer{ID: id, Addr: id + ":2377", Voter: true} }
	for name, c := range map[string]struct {
		nodes []state.Object
		peers []raftstore.Peer
		want  []memberStep
	}{
		"at rest":        {[]state.Object{manager("a"), manager("b"), worker("w")}, []raftstore.Peer{voter("a"), voter("b")}, nil},
		"a new manager":  {[]state.Object{manager("a"), manager("b")}, []raftstore.Peer{voter("a")}, []memberStep{{"add", "b", "b:2377"}}},
		"one that moved": {[]state.Object{manager("a"), manager("b")}, []raftstore.Peer{voter("a"), {ID: "b", Addr: "old:1", Voter: true}}, []memberStep{{"add", "b", "b:2377"}}},
		"caught up":      {[]state.Object{manager("a"), manager("b")}, []raftstore.Peer{voter("a"), {ID: "b", Addr: "b:2377", Reachable: true}}, []memberStep{{"promote", "b", "b:2377"}}},
		"never came":     {[]state.Object{manager("a"), manager("b")}, []raftstore.Peer{voter("a"), {ID: "b", Addr: "b:2377"}}, nil},
		"demoted":        {[]state.Object{manager("a"), worker("b")}, []raftstore.Peer{voter("a"), voter("b")}, []memberStep{{"remove", "b", "b:2377"}}},
		"removed":        {[]state.Object{manager("a")}, []raftstore.Peer{voter("a"), voter("b")}, []memberStep{{"remove", "b", "b:2377"}}},
		"on its way out": {[]state.Object{manager("a"), leaving("b")}, []raftstore.Peer{voter("a"), voter("b")}, []memberStep{{"remove", "b", "b:2377"}}},
		"taken out":      {[]state.Object{manager("a"), leaving("b")}, []raftstore.Peer{voter("a")}, []memberStep{{"release", "b", "b:2377"}}},
		"promoted again": {[]state.Object{manager("a"), returning("b")}, []raftstore.Peer{voter("a")}, []memberStep{{"appoint", "b", "b:2377"}}},
		"the leader":     {[]state.Object{worker("a"), manager("b")}, []raftstore.Peer{voter("a"), voter("b")}, []memberStep{{"transfer", "a", "a:2377"}}},
		"no address yet": {[]state.Object{manager("a"), statetest.Node("b", statetest.Manager)}, []raftstore.Peer{voter("a")}, nil},
		"removals last":  {[]state.Object{manager("a"), manager("c")}, []raftstore.Peer{voter("a"), voter("b")}, []memberStep{{"add", "c", "c:2377"}, {"remove", "b", "b:2377"}}},
	} {
		view := statetest.View(append(c.nodes, &state.Cluster{})...)
		got := planMembership(view, c.peers, "a", time.Now())
		if diff := cmp.Diff(c.want, got, cmp.AllowUnexported(memberStep{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	if got := planMembership(statetest.View(manager("a")), []raftstore.Peer{voter("b")}, "a", time.Now()); got != nil {
		t.Errorf("planned %v before the cluster exists", got)
	}
}
