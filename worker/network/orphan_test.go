package network

import (
	"context"
	"net/netip"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/netpolicy"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
	"shoal/worker/executor"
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

// taskContainers has a running container for each task ID in it.
type taskContainers map[string]bool

func (c taskContainers) Inspect(context.Context, string) (*engine.Container, error) {
	return nil, errdefs.ErrNotFound
}

func (c taskContainers) List(_ context.Context, label, id string) ([]engine.Summary, error) {
	if label != executor.TaskLabel || !c[id] {
		return nil, nil
	}
	return []engine.Summary{{State: engine.Running}}, nil
}

// restarted returns the Network of the next daemon. n is nil for the first.
func restarted(t *testing.T, n *Network, containers Containers) *Network {
	t.Helper()
	cfg := Config{Engine: enginetest.NewFake(), Plane: newPlane(), NodeID: testNode, ClusterID: testCluster, Applied: func(uint64) {}, Containers: containers}
	if n != nil {
		cfg.Known = n.Known()
		cfg.Orphans = n.Orphans()
	}
	next, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestPolicyOfAStoppingTaskSurvivesRestarts(t *testing.T) {
	late := assignment.Endpoint{ID: "late", ServiceID: "db", NodeID: testNode}
	db := assignment.Service{ID: "db", Policy: &netpolicy.Policy{}}
	for name, changes := range map[string][]assignment.Fabric{
		"cluster restore": {{Full: true}, {Full: true}},
		"removed service": {{Gone: &assignment.Gone{Services: []string{"db"}}}, {Gone: &assignment.Gone{Endpoints: []string{"late"}}}},
	} {
		running := taskContainers{"late": true}
		n := restarted(t, nil, running)
		n.Apply(&assignment.Fabric{Services: []assignment.Service{db}, Endpoints: []assignment.Endpoint{late}}, 1)
		n.SetTaskState("late", taskstate.Running)
		isProtected := func() bool {
			if err := n.endStoppedOrphans(t.Context()); err != nil {
				t.Fatal(err)
			}
			k := n.effective()
			return k.Endpoints["late"].ServiceID == "db" && k.FormerOwners["db"].Policy != nil
		}
		for i, change := range changes {
			n.Apply(&change, 2)
			n = restarted(t, n, running)
			if !isProtected() {
				t.Errorf("%s: restart %d has lifted the policy", name, i+1)
			}
		}
		clear(running)
		stillProtected := isProtected()
		n.Apply(&assignment.Fabric{}, 3)
		if stillProtected || n.Orphans() != nil {
			t.Errorf("%s: after the container has stopped: %+v", name, n.Orphans())
		}
	}
}
