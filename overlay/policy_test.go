package overlay

import (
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
