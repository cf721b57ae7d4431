package network

import (
	"net/netip"
	"testing"

	"shoal/api/assignment"
	"shoal/api/netpolicy"
	"shoal/internal/taskstate"
)

func TestUnknownTaskKeepsItsEndpointUntilItHasStopped(t *testing.T) {
	on := []assignment.EndpointNetwork{{NetworkID: "net", Addrs: []netip.Addr{netip.MustParseAddr("10.0.1.5")}}}
	before := assignment.Known{}.With(assignment.Fabric{
		Services:  []assignment.Service{{ID: "db", Policy: &netpolicy.Policy{}}},
		Endpoints: []assignment.Endpoint{{ID: "late", ServiceID: "db", Serving: true, Networks: on}},
	})
	for name, end := range map[string]func(*Network){
		"stopped": func(n *Network) { n.SetTaskState("late", taskstate.Shutdown) },
		"address reused": func(n *Network) {
			n.known = n.known.With(assignment.Fabric{Endpoints: []assignment.Endpoint{{ID: "next", Networks: on}}})
			n.noteOrphansLocked(assignment.Known{})
		},
	} {
		n := &Network{active: map[string]bool{}, orphans: map[string]assignment.Endpoint{}}
		n.SetTaskState("late", taskstate.Running)
		n.noteOrphansLocked(before)
		if e := n.effective().Endpoints["late"]; e.ServiceID != "db" || e.Serving {
			t.Errorf("while it stops: %+v", e)
		}
		end(n)
		if e, kept := n.effective().Endpoints["late"]; kept {
			t.Errorf("%s: %+v", name, e)
		}
	}
}
