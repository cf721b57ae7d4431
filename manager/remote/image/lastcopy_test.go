package image

import (
	"context"
	"reflect"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestLastCopies(t *testing.T) {
	service, revision := statetest.Service("web", 0)
	revision.Run = &runspec.Spec{ImageID: "new"}
	earlier := api.ServiceSpec{ServiceSpec: service.Spec, Run: &runspec.Spec{ImageID: "old"}}
	drained := statetest.Node("n3")
	drained.Spec.Availability = swarm.NodeAvailabilityDrain
	v := statetest.New(statetest.Node("n1"), statetest.Node("n2"), drained, service, revision, &state.Stack{Name: "s"},
		&state.StackRevision{Stack: "s", Number: 1, Spec: stackspec.Spec{Services: []api.ServiceSpec{earlier}}}).View()
	current, old := api.BuiltImage{ID: "new", Current: []string{"web"}}, api.BuiltImage{ID: "old", Earlier: []string{"web"}}
	builder := assignment.ImageInventory{Permanent: []string{"new", "old", "unrelated"}}
	copied := assignment.ImageInventory{Collectable: []string{"new"}}
	type nodes = map[string]assignment.ImageInventory
	for name, c := range map[string]struct {
		reachable nodes
		want      []api.BuiltImage
	}{
		"no other copy":          {nodes{"n1": builder, "n2": {}}, []api.BuiltImage{current, old}},
		"one is copied":          {nodes{"n1": builder, "n2": copied}, []api.BuiltImage{old}},
		"copy on a drained node": {nodes{"n1": builder, "n2": {}, "n3": copied}, []api.BuiltImage{current, old}},
		"built elsewhere":        {nodes{"n1": copied, "n2": builder}, []api.BuiltImage{}},
		"one is already gone":    {nodes{"n1": copied, "n2": {}}, []api.BuiltImage{current}},
		"the node is dead":       {nodes{"n2": copied}, []api.BuiltImage{old}},
		"the other node is dead": {nodes{"n1": builder}, []api.BuiltImage{current, old}},
	} {
		ask := func(_ context.Context, id string) (assignment.ImageInventory, error) {
			inventory, ok := c.reachable[id]
			if !ok {
				return inventory, errdefs.ErrUnavailable
			}
			return inventory, nil
		}
		got := LastCopies(t.Context(), v, "n1", ask)
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
