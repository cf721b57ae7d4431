package overlay

import (
	"fmt"
	"testing"

	"shoal/api/netpolicy"
	"shoal/core/assignment"
)

func TestPolicyLastsUntilTheTaskIsGone(t *testing.T) {
	db := assignment.Service{ID: "db", Policy: &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true}}}
	task := assignment.Endpoint{ID: "task", ServiceID: "db", NodeID: "n1", Mesh: ips("10.252.1.2")}
	var known assignment.Known
	at := facts{nodeID: "n1"}
	for i, step := range []struct {
		change   assignment.Fabric
		policies int
	}{
		{assignment.Fabric{Services: []assignment.Service{db}, Endpoints: []assignment.Endpoint{task}}, 1}, // not started yet
		{assignment.Fabric{Gone: &assignment.Gone{Services: []string{"db"}}}, 1},
		{assignment.Fabric{}, 1},
		{assignment.Fabric{Gone: &assignment.Gone{Endpoints: []string{"task"}}}, 0},
	} {
		known = known.With(step.change)
		at.owners = policyOwners(known, at.owners)
		if got := plan(known, at).filter.Policies; len(got) != step.policies {
			t.Errorf("step %d: policies %v", i, got)
		}
	}
}

func TestPolicyOfARemovedServiceAppliesAfterARestart(t *testing.T) {
	known := assignment.Known{
		Endpoints:    map[string]assignment.Endpoint{"task": {ID: "task", ServiceID: "db", NodeID: "n1", Mesh: ips("10.252.1.2")}},
		FormerOwners: map[string]assignment.Service{"db": {ID: "db", Policy: &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true}}}},
	}
	if got := plan(known, facts{nodeID: "n1", owners: policyOwners(known, nil)}).filter.Policies; len(got) != 1 {
		t.Errorf("policies %v", got)
	}
}

func TestOnlyEndpointsSendOnANetworkWithAPolicy(t *testing.T) {
	on := func(networkID, address string) assignment.EndpointNetwork {
		return assignment.EndpointNetwork{NetworkID: networkID, Addrs: ips(address)}
	}
	known := assignment.Known{}.With(assignment.Fabric{
		Peers:    []assignment.Peer{{NodeID: "n1", Addr: ips("192.0.2.1")[0]}},
		Networks: []assignment.Network{{ID: "back", VNI: 4097}, {ID: "front", VNI: 4098}},
		Services: []assignment.Service{{ID: "db", Policy: &netpolicy.Policy{Egress: netpolicy.Rules{Restricted: true}}}, {ID: "web"}},
		Endpoints: []assignment.Endpoint{
			{ID: "a", ServiceID: "db", NodeID: "n2", Networks: []assignment.EndpointNetwork{on("back", "10.0.1.2")}},
			{ID: "b", ServiceID: "web", NodeID: "n1", Networks: []assignment.EndpointNetwork{on("back", "10.0.1.3"), on("front", "10.0.2.3")}},
			{ID: "c", ServiceID: "web", NodeID: "n1", Networks: []assignment.EndpointNetwork{on("front", "10.0.2.4")}},
		},
	})
	got := plan(known, facts{nodeID: "n1", owners: policyOwners(known, nil), routerMACs: [][6]byte{{2, 66, 10, 0, 1, 3}}}).filter.Senders
	const want = "{[shoalb1001] [10.0.1.2 10.0.1.3 10.0.2.3] [[2 66 10 0 1 2] [2 66 10 0 1 3]]}"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
