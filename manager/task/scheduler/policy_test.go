package scheduler

import (
	"testing"
	"time"

	"shoal/api/schedspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCapacityAndRoomFollowThePolicy(t *testing.T) {
	s, r := statetest.Service("db", 1)
	s.Scheduling = &schedspec.Policy{
		Affinity:    []schedspec.Affinity{{Services: []string{"db"}, Apart: true, Scope: "node.labels.zone"}},
		Tolerations: []schedspec.Toleration{{Key: "db"}},
	}
	tainted := func(key string) func(*state.Node) {
		return func(n *state.Node) { n.Taints = []schedspec.Taint{{Key: key, Effect: schedspec.NoSchedule}} }
	}
	v := statetest.View(s, r, statetest.Task("t", "db", 1, "a1"),
		statetest.Node("a1", statetest.Label("zone", "a")), statetest.Node("a2", statetest.Label("zone", "a")),
		statetest.Node("b", statetest.Label("zone", "b"), tainted("db")), statetest.Node("c", statetest.Label("zone", "c"), tainted("gpu")))

	var c Capacity
	c.Sync(v, time.Now())
	if fit, reason := c.Fit(s, 5); fit != 1 || reason != "anti-affinity to db by node.labels.zone not satisfied" {
		t.Errorf("%d more tasks fit: %s", fit, reason)
	}
	if refused, _ := LacksRoom(v, "a2", []*state.Service{s}); refused == nil {
		t.Error("a second task may move into the zone")
	}
	if refused, reason := LacksRoom(v, "a2", []*state.Service{s}, v.Task("t")); refused != nil {
		t.Errorf("the task may not move within its zone: %s", reason)
	}
}
