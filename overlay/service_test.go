package overlay

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api"
	"shoal/api/assignment"
)

func TestPlanWeighsCandidates(t *testing.T) {
	for weight, want := range map[int]string{
		0: "[10.0.1.11] {0 0} {0 0}", 5: "[10.0.1.11 10.0.1.10] {1 5} {2 5}", 100: "[10.0.1.10] {1 100} {2 100}",
	} {
		k := webFabric()
		s, e := k.Services["web"], k.Endpoints["t1"]
		s.CanaryWeight, e.Serving, e.Candidate = weight, false, true
		w := plan(k.With(assignment.Fabric{Services: []assignment.Service{s}, Endpoints: []assignment.Endpoint{e}}), here()).filter
		if got := fmt.Sprint(w.VIPs[0].Backends, w.VIPs[0].Canary, w.Ports[0].Canary); got != want {
			t.Errorf("weight %d: got %s, want %s", weight, got, want)
		}
	}
}

func TestInactiveTaskHasOnlyItsContainerName(t *testing.T) {
	const address = "10.0.1.5"
	s, e := web(), task("s1", 1, "here", "n1", address)
	s.DNSRR, s.Endpoints = true, []api.Endpoint{{Name: "peers", Headless: true, PublishNotReady: true}}
	e.Serving, e.Hostname = false, "host"
	k, n := knownOf([]assignment.Network{front()}, []assignment.Service{s}, e), new(namer)
	n.table(k, "here")
	e.Inactive = true
	z := n.table(k.With(assignment.Fabric{Endpoints: []assignment.Endpoint{e}}), "here").Clients[addr(address)].Zones[0]
	if len(z.Names[e.Name]) != 1 {
		t.Error("the container name does not resolve")
	}
	delete(z.Names, e.Name)
	if got := fmt.Sprint(z.Names, z.Hostnames); strings.Contains(got, address) || len(z.SRV) > 0 {
		t.Errorf("names: %s, SRV: %v", got, z.SRV)
	}
}
