package overlay

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api"
	"shoal/core/assignment"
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

func TestPlanKeepsTrafficNear(t *testing.T) {
	const none = "[] []"
	for _, c := range []struct {
		policy   api.TrafficPolicy
		zones    [3]string
		notReady string
		lost     string
		want     [3]string // on n1, n2 and n3, which has no task
	}{
		{zones: [3]string{"a", "b", "b"}, want: [3]string{bothTasks, bothTasks, bothTasks}},
		{policy: api.TrafficPreferNode, want: [3]string{firstTask, secondTask, bothTasks}},
		{policy: api.TrafficPreferNode, zones: [3]string{"a", "a", "a"}, want: [3]string{firstTask, secondTask, bothTasks}},
		{policy: api.TrafficPreferNode, zones: [3]string{"a", "b", "b"}, want: [3]string{firstTask, secondTask, secondTask}},
		{policy: api.TrafficPreferNode, notReady: "t1", want: [3]string{secondTask, secondTask, secondTask}},
		{policy: api.TrafficPreferZone, want: [3]string{bothTasks, bothTasks, bothTasks}},
		{policy: api.TrafficPreferZone, zones: [3]string{"a", "a", "b"}, want: [3]string{bothTasks, bothTasks, bothTasks}},
		{policy: api.TrafficPreferZone, zones: [3]string{"a", "b", "b"}, want: [3]string{firstTask, secondTask, secondTask}},
		{policy: api.TrafficPreferZone, zones: [3]string{"a", "b", "b"}, lost: "n2", want: [3]string{firstTask, firstTask, firstTask}},
		{policy: api.TrafficLocal, zones: [3]string{"a", "a", "a"}, want: [3]string{firstTask, secondTask, none}},
		{policy: api.TrafficLocal, notReady: "t1", want: [3]string{none, secondTask, none}},
	} {
		k := webFabric()
		service := k.Services["web"]
		service.Traffic = c.policy
		k.Services["web"] = service
		for i, zone := range c.zones {
			p := peer(i + 1)
			p.Zone = zone
			k.Peers[p.NodeID] = p
		}
		if e, ok := k.Endpoints[c.notReady]; ok {
			e.Serving = false
			k.Endpoints[e.ID] = e
		}
		k.LostPeers = lost(c.lost)
		if got := [3]string{backendsFrom(k, "n1"), backendsFrom(k, "n2"), backendsFrom(k, "n3")}; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
