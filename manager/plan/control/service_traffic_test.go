package control

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestTrafficWarnings(t *testing.T) {
	inZone := statetest.Node("a", statetest.Label(api.ZoneLabel, "fra"))
	startFirst := func(s *swarm.ServiceSpec) {
		statetest.Global(s)
		s.UpdateConfig = &swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst}
	}
	for _, c := range []struct {
		policy api.TrafficPolicy
		other  *state.Node
		change func(*swarm.ServiceSpec)
		want   string
	}{
		{other: statetest.Node("b")},
		{policy: api.TrafficPreferNode, other: statetest.Node("b")},
		{policy: api.TrafficPreferNode, change: func(s *swarm.ServiceSpec) { s.TaskTemplate.Networks = nil }, want: "no effect without an overlay"},
		{policy: api.TrafficPreferZone, other: statetest.Node("b"), want: "nodes without a zone (b)"},
		{policy: api.TrafficPreferZone, other: statetest.Node("b", statetest.Label(api.TopologyZoneLabel, "ams"))},
		{policy: api.TrafficLocal, want: "use the mode global"},
		{policy: api.TrafficLocal, change: statetest.Global, want: "start-first"},
		{policy: api.TrafficLocal, change: startFirst},
	} {
		nodes := []state.Object{inZone}
		if c.other != nil {
			nodes = append(nodes, c.other)
		}
		spec := api.ServiceSpec{Traffic: &c.policy}
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "front"}}
		if c.change != nil {
			c.change(&spec.ServiceSpec)
		}
		got := trafficWarnings(statetest.View(nodes...), &spec)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("policy %q: got %q, want %q", c.policy, got, c.want)
		}
	}
}
