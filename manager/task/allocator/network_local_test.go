package allocator

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func lanRequest(driver string, pools ...network.IPAMConfig) *network.CreateRequest {
	return &network.CreateRequest{
		Name: "lan", Driver: driver, Scope: "swarm", Options: map[string]string{"parent": "eth0"},
		IPAM: &network.IPAM{Config: pools}, EnableIPv6: new(len(pools) > 1),
	}
}

func TestTasksOnALANGetDistinctAddresses(t *testing.T) {
	whole := network.IPAMConfig{Subnet: "192.0.2.0/24"}
	narrow := network.IPAMConfig{Subnet: "192.0.2.0/24", IPRange: "192.0.2.64/31", Gateway: "192.0.2.1"}
	reserving := network.IPAMConfig{Subnet: "192.0.2.0/24", IPRange: "192.0.2.64/28", AuxAddress: map[string]string{"nas": "192.0.2.66"}}
	configured := lanRequest("macvlan", whole)
	configured.ConfigFrom = &network.ConfigReference{Network: "config"}
	for name, c := range map[string]struct {
		request       *network.CreateRequest
		hasEngineTask bool // a running task has its address from the engine
		want          string
	}{
		"a subnet":           {request: lanRequest("macvlan", whole), want: "192.0.2.2 192.0.2.3 192.0.2.4"},
		"reserved addresses": {request: lanRequest("ipvlan", reserving), want: "192.0.2.65 192.0.2.67 192.0.2.68"},
		"a full range":       {request: lanRequest("macvlan", narrow), want: "192.0.2.64 192.0.2.65 waits"},
		"both families": {
			request: lanRequest("macvlan", narrow, network.IPAMConfig{Subnet: "2001:db8::/64"}),
			want:    "192.0.2.64 2001:db8::2 192.0.2.65 2001:db8::3 waits",
		},
		"after an upgrade": {request: lanRequest("macvlan", whole), hasEngineTask: true, want: "192.0.2.4 192.0.2.5 192.0.2.6"},
		"a bridge":         {request: lanRequest("bridge", whole)},
		"config-only":      {request: configured},
	} {
		n, err := newLocalNetwork("lan", c.request)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		store := statetest.New(n)
		service, revision := statetest.Service("web", 3, on("lan"))
		store.Put(service, revision)
		if c.hasEngineTask {
			old := newTask("old", "web")
			old.Status.State = taskstate.Running
			old.Networks = []state.TaskNetwork{{NetworkID: "lan", NodeLocal: true}}
			store.Put(old)
		}
		turn, _ := loop(t, store)
		var got []string
		for _, id := range []string{"a", "b", "c"} {
			store.Put(newTask(id, "web"))
			turn()
			task := store.View().Task(id)
			if task.Status.Reason == taskstate.ReasonNoAddress {
				got = append(got, "waits")
				continue
			}
			for _, a := range task.Networks[0].Addrs {
				got = append(got, a.Addr().String())
			}
		}
		if vips := store.View().Service("web").Endpoint.VirtualIPs; strings.Join(got, " ") != c.want || len(vips) > 0 {
			t.Errorf("%s: got %q and the virtual IPs %v, want %q", name, got, vips, c.want)
		}
	}
}

func TestLANNeedsASubnet(t *testing.T) {
	if err := CheckNetwork(lanRequest("macvlan")); err == nil || !strings.Contains(err.Error(), "--subnet") {
		t.Errorf("got %v, want a refusal that names --subnet", err)
	}
	if err := CheckNetwork(lanRequest("bridge")); err != nil {
		t.Error(err)
	}
}
