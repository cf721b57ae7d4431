package dispatcher

import (
	"testing"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestEndpointHasIdentityFromAssignmentAndServesWhileReady(t *testing.T) {
	s, r := statetest.Service("db", 2)
	r.Run = &runspec.Spec{Identity: "db"}
	v := statetest.View(s, r, statetest.Node("n1"))
	for _, tc := range []struct {
		status  taskstate.Status
		serving bool
	}{
		{taskstate.Status{State: taskstate.Assigned}, false},
		{taskstate.Status{State: taskstate.Running}, true},
		{taskstate.Status{State: taskstate.Running, NotReady: "status 503"}, false},
	} {
		e, _, ok := scope{view: v}.taskEndpoint(statetest.Task("t1", "db", 2, "n1", func(t *state.Task) { t.Status = tc.status }))
		if !ok || e.Hostname != "db-1" || !e.Identity || e.Serving != tc.serving {
			t.Errorf("%+v: endpoint %+v (%v), want db-1 with serving %v", tc.status, e, ok, tc.serving)
		}
	}
}

func TestOnlyADownNodeItselfKeepsItsEndpoints(t *testing.T) {
	s, r := statetest.Service("db", 1)
	task := statetest.Task("t1", "db", 1, "down", func(t *state.Task) {
		t.Status.State = taskstate.Running
		t.Networks = []state.TaskNetwork{{NetworkID: "net"}}
	})
	attachment := &state.Attachment{ID: "a1", NetworkID: "net", NodeID: "down"}
	v := statetest.View(s, r, task, attachment, networkObject("net", false), statetest.Node("down", statetest.Down), statetest.Node("other"))
	for nodeID, want := range map[string]int{"down": 2, "other": 0} {
		fabric := fabricMail{full: true}.render(v, nodeID, ids{"net": true})
		if len(fabric.Endpoints) != want {
			t.Errorf("node %s gets the endpoints %+v, want %d", nodeID, fabric.Endpoints, want)
		}
	}
}
