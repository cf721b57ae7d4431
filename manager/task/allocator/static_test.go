package allocator

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func staticRun(network, ip string) *runspec.Spec {
	return &runspec.Spec{Addresses: []runspec.Address{{Network: network, IP: netip.MustParseAddr(ip)}}}
}

// withStatic returns a store in which service "dns" has reserved 10.1.0.2.
func withStatic(t *testing.T) *statetest.Store {
	t.Helper()
	store := statetest.New(subnetOf("net", "10.1.0.0/29"), subnetOf("other", "10.2.0.0/29"), statetest.Node("n1"))
	s, r := statetest.Service("dns", 1, on("net"))
	r.Run = staticRun("net", "10.1.0.2")
	if err := Assign(store.View(), s, r.Run, nil); err != nil {
		t.Fatal(err)
	}
	store.Put(s, r)
	return store
}

func TestStaticAddressesAreChecked(t *testing.T) {
	store := withStatic(t)
	for _, c := range [][3]string{
		{"net", "10.1.0.2", "in use by service dns"},
		{"net", "10.1.0.3", "in use by the virtual IP of service dns"},
		{"net", "10.1.0.1", "reserved"},
		{"net", "10.1.0.7", "reserved"},
		{"net", "10.9.0.2", "outside the subnet 10.1.0.0/29"},
		{"net", "fd00::2", "no IPv6 subnet"},
		{"other", "10.2.0.2", "not attached"},
	} {
		s, _ := statetest.Service("new", 1, on("net"))
		if err := Assign(store.View(), s, staticRun(c[0], c[1]), nil); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s on %s: got %v, want %q", c[1], c[0], err, c[2])
		}
	}
}

func TestStaticAddressIsReservedWithoutATask(t *testing.T) {
	store := withStatic(t)
	addService(t, store, "web")
	turn, _ := loop(t, store)
	store.Put(newTask("a", "web"), newTask("b", "web"), newTask("c", "web")) // one more than there is room for
	turn()
	store.Put(newTask("dns1", "dns"))
	turn()
	if got := store.View().Task("dns1").Networks; len(got) != 1 || got[0].Addrs[0].String() != "10.1.0.2/29" {
		t.Errorf("on a full network, the task has %v", got)
	}
}

func TestReplacementWaitsForItsStaticAddress(t *testing.T) {
	for name, release := range map[string]func(old *state.Task, n *state.Node) state.Object{
		"the task stops":   func(old *state.Task, _ *state.Node) state.Object { old.Status.State = taskstate.Shutdown; return old },
		"the node is down": func(_ *state.Task, n *state.Node) state.Object { n.Status.State = swarm.NodeStateDown; return n },
	} {
		t.Run(name, func(t *testing.T) {
			store := withStatic(t)
			turn, _ := loop(t, store)
			store.Put(newTask("old", "dns"))
			turn()
			old := *store.View().Task("old")
			old.NodeID, old.Status.State, old.Desired = "n1", taskstate.Running, taskstate.Shutdown
			store.Put(new(old), newTask("new", "dns"))
			turn()
			if got := store.View().Task("new").Status; got.State != taskstate.New || !strings.Contains(got.Err, "still in use by task old") {
				t.Fatalf("while the old task runs: %+v", got)
			}
			store.Put(release(&old, new(*store.View().Node("n1"))))
			turn()
			if got := store.View().Task("new"); got.Status.State != taskstate.Pending || got.Networks[0].Addrs[0] != old.Networks[0].Addrs[0] {
				t.Errorf("afterwards: %+v", got)
			}
		})
	}
}
