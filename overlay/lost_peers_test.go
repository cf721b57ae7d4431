package overlay

import (
	"fmt"
	"testing"

	"shoal/api"
	"shoal/core/assignment"
)

func lost(nodeIDs ...string) map[string]bool {
	set := map[string]bool{}
	for _, id := range nodeIDs {
		set[id] = true
	}
	return set
}

// backendsFrom returns the backends of the IPv4 VIP of webFabric on a node, and then those of its published port.
func backendsFrom(k assignment.Known, nodeID string) string {
	f := here()
	f.nodeID = nodeID
	f.v6 = false
	w := plan(k, f).filter
	return fmt.Sprint(w.VIPs[0].Backends, w.Ports[0].Backends)
}

const (
	bothTasks  = "[10.0.1.10 10.0.1.11] [10.252.1.2:80 10.252.2.2:80]"
	firstTask  = "[10.0.1.10] [10.252.1.2:80]"
	secondTask = "[10.0.1.11] [10.252.2.2:80]"
)

func TestPlanAvoidsLostPeers(t *testing.T) {
	for name, c := range map[string]struct {
		lost   map[string]bool
		change func(first *assignment.Endpoint, s *assignment.Service)
		want   string
	}{
		"none":                     {want: bothTasks},
		"one":                      {lost: lost("n2"), want: firstTask},
		"all":                      {lost: lost("n1", "n2"), want: bothTasks},
		"the only one that serves": {lost("n2"), func(e *assignment.Endpoint, _ *assignment.Service) { e.Serving = false }, secondTask},
		"the only one on the network": {
			lost("n2"), func(e *assignment.Endpoint, _ *assignment.Service) { e.Networks = nil }, "[10.0.1.11] [10.252.1.2:80]",
		},
		"the only candidate": {lost("n1"), func(e *assignment.Endpoint, s *assignment.Service) {
			e.Serving = false
			e.Candidate = true
			s.CanaryWeight = 50
		}, secondTask},
	} {
		k := webFabric()
		first := k.Endpoints["t1"]
		service := k.Services["web"]
		if c.change != nil {
			c.change(&first, &service)
		}
		k = k.With(assignment.Fabric{Endpoints: []assignment.Endpoint{first}, Services: []assignment.Service{service}})
		k.LostPeers = c.lost
		if got := backendsFrom(k, "n3"); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestNamesAvoidLostPeers(t *testing.T) {
	service := shopService("db", "10.0.1.2", api.Endpoint{Name: "ready", Headless: true},
		api.Endpoint{Name: "members", Headless: true, PublishNotReady: true})
	service.OtherEndpoints = []api.Endpoint{{Name: "second", Headless: true, Hostname: "db-1"}}
	first := replica("db", 0, "10.0.1.10", true)
	second := replica("db", 1, "10.0.1.11", true)
	second.NodeID = "there"
	k := knownOnFront([]assignment.Service{service}, first, second)
	const both, onlyFirst, onlySecond = "[10.0.1.10 10.0.1.11]", "[10.0.1.10]", "[10.0.1.11]"
	var n namer // remembers its zones
	for _, step := range []struct {
		lost map[string]bool
		want string
	}{{nil, both}, {lost("there"), onlyFirst}, {lost("there", first.NodeID), both}, {lost("there"), onlyFirst}, {nil, both}} {
		k.LostPeers = step.lost
		z := frontZone(&n, k)
		for name, want := range map[string]string{
			"tasks.shop_db": step.want, "ready": step.want, "members": both, "second": onlySecond, "db-1.ready": onlySecond, "db-1.shop_db": onlySecond,
		} {
			if got := fmt.Sprint(z.Names[name]); got != want {
				t.Errorf("without %v, %s is %s, want %s", step.lost, name, got, want)
			}
		}
	}
}

func TestNamesOfHostServicesAvoidLostPeers(t *testing.T) {
	service := shopService("agent", "10.0.1.2", api.Endpoint{Name: "agents", Headless: true})
	service.DNSRR = true
	service.Hosts = ips("192.0.2.1", "192.0.2.2")
	k := knownOnFront([]assignment.Service{service}, replica("db", 0, "10.0.1.10", true))
	k = k.With(assignment.Fabric{Peers: []assignment.Peer{peer(1), peer(2)}})
	k.LostPeers = lost("n2")
	if got := fmt.Sprint(frontZone(&namer{}, k).Names["agents"]); got != "[192.0.2.1]" {
		t.Errorf("got %s", got)
	}
}
