package control

import (
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestMaintenanceIsExclusiveAndEndsWithTheAvailability(t *testing.T) {
	store := statetest.New(statetest.Node("n1", statetest.Paused), statetest.Node("n2"))
	start := func(id string) error {
		return store.Update(t.Context(), func(v *state.View) ([]state.Change, error) { return PlanMaintenance(v, id) })
	}
	if err := start("n1"); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"n1", "n2"} {
		if err := start(id); !errdefs.IsConflict(err) {
			t.Errorf("second run, on %s: %v", id, err)
		}
	}
	// The first update adds a label, and the second is an ordinary drain.
	for _, want := range []swarm.NodeAvailability{swarm.NodeAvailabilityPause, ""} {
		err := store.Update(t.Context(), func(v *state.View) ([]state.Change, error) {
			n := *v.Node("n1")
			n.Spec.Labels = map[string]string{"a": "b"}
			return PlanNodeUpdate(v, n.ID, n.Version.Index, n.Spec, nil, nil)
		})
		if got := store.View().Node("n1").Maintenance; err != nil || got != want {
			t.Errorf("maintenance is %q, want %q; error: %v", got, want, err)
		}
	}
}
