package allocator_test

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func onLAN(id string, slot int, nodeID string, addrs ...netip.Prefix) *state.Task {
	return statetest.Task(id, "web", slot, nodeID, func(t *state.Task) {
		t.Status.ContainerID = "container-" + id
		t.Networks = []state.TaskNetwork{{NetworkID: "lan", NodeLocal: true, Addrs: addrs}}
	})
}

func lanStore(order string, objects ...state.Object) *statetest.Store {
	lan := &state.Network{NodeLocal: true}
	lan.ID = "lan"
	lan.Spec = swarm.NetworkSpec{Name: "lan", ConfigFrom: &network.ConfigReference{Network: "config"}}
	service, revision := statetest.Service("web", 2, func(s *swarm.ServiceSpec) { s.UpdateConfig = &swarm.UpdateConfig{Order: order} })
	return statetest.New(append(objects, cluster(), lan, service, revision,
		statetest.Node("n1"), statetest.Node("n2"), statetest.Node("lost", statetest.Down))...)
}

// rangeOf is a range in its /24, whose first address is the gateway.
func rangeOf(text string) assignment.AddressPool {
	r := netip.MustParsePrefix(text)
	subnet := netip.PrefixFrom(r.Addr(), 24).Masked()
	return assignment.AddressPool{Subnet: subnet, Range: r, Gateway: subnet.Addr().Next()}
}

func ask(t *testing.T, store *statetest.Store, r assignment.AddressRequest) (addrs []netip.Prefix, err error) {
	err = store.Update(t.Context(), func(v *state.View) (changes []state.Change, err error) {
		addrs, changes, err = allocator.PlanRequest(v, r, orchestrator.StopsBefore)
		return changes, err
	})
	return addrs, err
}

func TestAddressesFromTheRangesOfNodes(t *testing.T) {
	const wide, single, refused = "192.0.2.64/28", "192.0.2.64/32", "[]"
	lowest, next := netip.MustParsePrefix("192.0.2.64/24"), netip.MustParsePrefix("192.0.2.65/24")
	for name, c := range map[string]struct {
		old          *state.Task // runs
		isFromEngine bool        // it has the lowest address, which only its engine knows
		slot         int         // of the new task, on n1
		order        string
		pool, want   string
	}{
		"equal ranges":                 {old: onLAN("old", 1, "n2", lowest), slot: 2, pool: wide, want: "[192.0.2.65/24]"},
		"equal ranges, global":         {old: onLAN("old", 0, "n2", lowest), pool: wide, want: "[192.0.2.65/24]"},
		"separate ranges":              {old: onLAN("old", 1, "n2", lowest), slot: 2, pool: "192.0.2.80/28", want: "[192.0.2.80/24]"},
		"separate subnets":             {old: onLAN("old", 1, "n2", lowest), slot: 2, pool: "198.51.100.0/24", want: "[198.51.100.2/24]"},
		"an update":                    {old: onLAN("old", 1, "n2", next), slot: 1, pool: wide, want: "[192.0.2.65/24]"},
		"a start-first update":         {old: onLAN("old", 1, "n2", lowest), slot: 1, order: "start-first", pool: wide, want: "[192.0.2.65/24]"},
		"a lost node":                  {old: onLAN("old", 1, "lost", lowest), slot: 1, pool: wide, want: "[192.0.2.65/24]"},
		"one address, an update":       {old: onLAN("old", 1, "n2", lowest), slot: 1, pool: single, want: "[192.0.2.64/32]"},
		"one address, a lost node":     {old: onLAN("old", 1, "lost", lowest), slot: 1, pool: single, want: "[192.0.2.64/32]"},
		"one address, two replicas":    {old: onLAN("old", 1, "n2", lowest), slot: 2, pool: single, want: refused},
		"one address, start-first":     {old: onLAN("old", 1, "n2", lowest), slot: 1, order: "start-first", pool: single, want: refused},
		"one address for each node":    {old: onLAN("old", 0, "n1", lowest), pool: single, want: "[192.0.2.64/24]"},
		"upgraded, on this node":       {old: onLAN("old", 1, "n1"), isFromEngine: true, slot: 2, pool: wide, want: "[192.0.2.65/24]"},
		"upgraded, on another node":    {old: onLAN("old", 1, "n2"), slot: 2, pool: wide, want: "[192.0.2.68/24]"},
		"upgraded, one address, again": {old: onLAN("old", 1, "n1"), isFromEngine: true, slot: 1, pool: single, want: "[192.0.2.64/32]"},
	} {
		task := onLAN("new", c.slot, "n1")
		task.Desired = taskstate.Ready
		task.Status.State = taskstate.Preparing
		store := lanStore(c.order, c.old, task)
		r := assignment.AddressRequest{NodeID: "n1", TaskID: "new", NetworkID: "lan", Pools: []assignment.AddressPool{rangeOf(c.pool)}}
		if c.isFromEngine {
			r.InUse = map[string][]netip.Addr{"container-old": {lowest.Addr()}}
		}
		for range 2 { // a repeated request gets the same
			addrs, err := ask(t, store, r)
			stored := store.View().Task("new").Networks[0].Addrs
			if fmt.Sprint(addrs) != c.want || fmt.Sprint(stored) != c.want || errdefs.IsFailedPrecondition(err) != (c.want == refused) {
				t.Errorf("%s: got %v, stored %v, %v; want %s", name, addrs, stored, err, c.want)
			}
		}
	}
}

func TestAddressRequestsAreChecked(t *testing.T) {
	store := lanStore("", onLAN("task", 1, "n1", netip.MustParsePrefix("192.0.2.200/32")))
	v4, v6 := rangeOf("192.0.2.64/28"), assignment.AddressPool{Subnet: netip.MustParsePrefix("2001:db8::/64")}
	r := assignment.AddressRequest{NodeID: "n2", TaskID: "task", NetworkID: "lan", Pools: []assignment.AddressPool{v4, v6}}
	if _, err := ask(t, store, r); !errdefs.IsFailedPrecondition(err) {
		t.Errorf("the task of another node: %v", err)
	}
	r.NodeID = "n1"
	if addrs, err := ask(t, store, r); fmt.Sprint(addrs) != "[192.0.2.200/32 2001:db8::2/64]" {
		t.Errorf("a static IPv4 address: got %v, %v", addrs, err)
	}
	r.Pools[1].Range = v4.Range
	if _, err := ask(t, store, r); !errdefs.IsInvalidArgument(err) {
		t.Errorf("a range outside its subnet: %v", err)
	}
}
