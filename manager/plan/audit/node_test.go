package audit

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestADrainAppearsInTheStacksOnItsNode(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	service.Spec.Labels = map[string]string{stackspec.Label: "shop"}
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	v := statetest.New(cluster, service, revision, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1")).View()
	for _, c := range []struct {
		availability swarm.NodeAvailability
		action       string
		stacks       []string
	}{
		{swarm.NodeAvailabilityDrain, "drained node n1", []string{"", "shop"}},
		{swarm.NodeAvailabilityPause, "paused node n1", []string{""}},
	} {
		next := *v.Node("n1")
		next.Spec.Availability = c.availability
		record := &state.Audit{Call: "POST /nodes/n1/update"}
		Describe(v, record, []state.Change{state.Put(&next)})
		if record.Action != c.action || !slices.Equal(record.Stacks, c.stacks) {
			t.Errorf("got %q in %q, want %q in %q", record.Action, record.Stacks, c.action, c.stacks)
		}
	}
}
