package deploy

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestAStackRemembersRemovedServicesForAWeek(t *testing.T) {
	const day = 24 * time.Hour
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
	start := time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
	deploy := func(after time.Duration, service string, want ...string) {
		t.Helper()
		var spec stackspec.Service
		spec.Name = service
		spec.Labels = map[string]string{stackspec.Label: "shop"}
		spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:1"}
		request := &stackspec.Deploy{Spec: stackspec.Spec{Services: []stackspec.Service{spec}}, Prune: true}
		err := store.Update(t.Context(), func(v *state.View) ([]state.Change, error) {
			plan, err := PlanDeploy(v, "shop", request, nil, start.Add(after), id.New)
			if err != nil {
				return nil, err
			}
			return plan.Changes, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range store.View().Stack("shop").Members {
			got = append(got, m.Name)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("members after deploying %s: got %q, want %q", service, got, want)
		}
	}
	deploy(0, "shop_a", "shop_a")
	deploy(10*day, "shop_b", "shop_b", "shop_a")
	deploy(16*day, "shop_c", "shop_c", "shop_b", "shop_a")
	deploy(18*day, "shop_d", "shop_d", "shop_c", "shop_b")

	err := store.Update(t.Context(), func(v *state.View) ([]state.Change, error) { return PlanStackRemoval(v, "shop", start) })
	if err != nil {
		t.Fatal(err)
	}
	deploy(19*day, "shop_e", "shop_e")
}
