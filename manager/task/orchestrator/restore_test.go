package orchestrator_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// restoreWithout is a restore after which n3 has not reported yet. Each task of the service has since been
// replaced by one of a later spec, on the same node unless that is lost.
func (f *fleet) restoreWithout(name, lostNode string) {
	cluster := *f.View().Cluster()
	cluster.FeatureLevel = state.Level
	cluster.RestoredAt = time.Now()
	f.Put(&cluster)
	f.node("n3", func(n *state.Node) { n.AwaitsTasks = true })
	for _, t := range f.tasks(name) {
		ended, adopted := *t, *t
		adopted.Meta = swarm.Meta{}
		adopted.ID = "adopted-" + t.ID
		adopted.Outdated = true
		if t.NodeID == lostNode {
			adopted.NodeID = "n1"
		} else {
			ended.Status.State = taskstate.Shutdown
		}
		f.Put(&ended, &adopted)
	}
	f.log = nil
}

func TestAdoptedTasksAreReplacedByTheUpdatePolicy(t *testing.T) {
	for name, c := range map[string]struct {
		edits    []edit
		lostNode string
		want     string
	}{
		"stop-first":   {edits: []edit{updateOrder(swarm.UpdateOrderStopFirst, 1)}, want: "-1 +1 -2 +2 -3 +3"},
		"start-first":  {edits: []edit{updateOrder(swarm.UpdateOrderStartFirst, 1)}, want: "+1 -1 +2 -2 +3 -3"},
		"identity":     {edits: []edit{identity, ordered}, want: "-3 +3 -2 +2 -1 +1"},
		"node is lost": {edits: []edit{updateOrder(swarm.UpdateOrderStartFirst, 1)}, lostNode: "n3", want: "+1 -1 +2 -2 +3 -3"},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.create("db", c.edits...)
				f.restoreWithout("db", c.lostNode)
				f.pass(10 * time.Second)
				f.equal(strings.Join(f.log, " "), "")
				f.equal(f.converged("db"), false)
				if c.lostNode == "" {
					f.node("n3", func(n *state.Node) { n.AwaitsTasks = false })
				} else {
					f.node("n3", statetest.Down)
				}
				f.settle()
				f.equal(strings.Join(f.log, " "), c.want)
				f.equal(f.converged("db"), true)
			})
		})
	}
}

func TestARestoredServiceWaitsOnlyBrieflyForReports(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("db")
		f.restoreWithout("db", "")
		f.pass(2 * time.Minute)
		f.equal(f.converged("db"), true)
	})
}
