package orchestrator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// outage has a service whose only task runs on n1, which has just been marked down.
type outage struct {
	t     *testing.T
	store *statetest.Store
}

func inOutage(t *testing.T, policy *schedspec.Policy, change func(*swarm.ServiceSpec), test func(outage)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s, revision := statetest.Service("web", 1, change)
		s.Scheduling = policy
		task := statetest.Task("old", "web", 1, "n1")
		other := statetest.Node("n2")
		if s.Spec.Mode.Global != nil {
			task.Slot = 0
			statetest.Drained(other)
		}
		cluster := &state.Cluster{FeatureLevel: state.Level}
		cluster.ID = "cluster"
		store := statetest.New(cluster)
		store.Put(s, revision, task, other)
		time.Sleep(time.Hour)
		store.Put(statetest.Node("n1", statetest.Down, func(n *state.Node) { n.DownSince = time.Now() }))
		test(outage{t, store})
	})
}

func unchanged(*swarm.ServiceSpec) {}

func (o outage) want(tasks ...string) (due time.Time) {
	o.t.Helper()
	due = settle(o.t, o.store, "web")
	if diff := cmp.Diff(tasks, describe(o.store.View(), "web")); diff != "" {
		o.t.Fatalf("tasks (-want +got):\n%s", diff)
	}
	return due
}

func (o outage) nodeReturns() {
	o.store.Put(statetest.Node("n1", func(n *state.Node) { n.ReturnedAt = time.Now() }))
}

func (o outage) place(nodeID string) {
	for t := range o.store.View().TasksPending() {
		placed := *t
		placed.NodeID = nodeID
		placed.Status.State = taskstate.Assigned
		o.store.Put(&placed)
	}
}

func (o outage) end(s taskstate.Status) {
	ended := *o.store.View().Task("old")
	ended.Status = s
	o.store.Put(&ended)
}

func TestTaskIsKeptUntilItsReplacementHasANode(t *testing.T) {
	const waiting, kept = "1 - r1 ready/pending", "1 n1 r1 running/running"
	for name, test := range map[string]func(outage){
		"another node takes it": func(o outage) {
			o.place("n2")
			o.want("1 n1 r1 shutdown/running", "1 n2 r1 running/assigned")
		},
		"its node returns": func(o outage) {
			o.nodeReturns()
			o.want("1 - r1 remove/pending", kept)
		},
		"its node returns, and the scheduler is faster": func(o outage) {
			o.nodeReturns()
			o.place("n1")
			o.want("1 n1 r1 remove/assigned", kept)
		},
		"its node is drained": func(o outage) {
			o.store.Put(statetest.Node("n1", statetest.Down, statetest.Drained))
			o.want("1 - r1 running/pending", "1 n1 r1 shutdown/running")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inOutage(t, nil, unchanged, func(o outage) {
				o.want(waiting, kept)
				test(o)
			})
		})
	}
}

func TestGlobalTaskIsKept(t *testing.T) {
	inOutage(t, nil, statetest.Global, func(o outage) {
		o.want("0 n1 r1 running/running")
		o.nodeReturns()
		o.want("0 n1 r1 running/running")
	})
}

func TestReplaceAfterCountsFromTheLastHeartbeat(t *testing.T) {
	inOutage(t, &schedspec.Policy{ReplaceAfter: time.Minute}, unchanged, func(o outage) {
		wait := time.Until(o.want("1 n1 r1 running/running"))
		if wait != time.Minute-schedspec.MinOutage {
			o.t.Errorf("the next plan is due in %s", wait)
		}
		time.Sleep(wait)
		o.want("1 - r1 ready/pending", "1 n1 r1 running/running")
	})
}

func TestRebootIsNoAttempt(t *testing.T) {
	inOutage(t, nil, condition(swarm.RestartPolicyConditionOnFailure), func(o outage) {
		o.nodeReturns()
		o.end(taskstate.Status{State: taskstate.Complete})
		o.want("1 - r1 running/pending", "1 n1 r1 shutdown/complete")
	})
}

func TestRestartsByTheNodeCount(t *testing.T) {
	inOutage(t, nil, attempts(2), func(o outage) {
		o.nodeReturns()
		o.end(taskstate.Status{State: taskstate.Failed, Restart: &taskstate.Restart{Count: 2, History: &taskstate.History{Count: 2}}})
		o.want("1 n1 r1 shutdown/failed")
	})
}

func TestTaskOfAnEquivalentRevisionIsKept(t *testing.T) {
	inOutage(t, nil, unchanged, func(o outage) {
		o.store.Put(svc(1, func(s *swarm.ServiceSpec) { s.Labels = map[string]string{"team": "a"} })[1:]...)
		o.want("1 - r2 ready/pending", "1 n1 r1 running/running")
		o.nodeReturns()
		o.want("1 - r2 remove/pending", "1 n1 r1 running/running")
	})
}
