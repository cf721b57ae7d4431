package image

import (
	"context"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/raftstore/state/statetest"
)

func TestMissing(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{ImageID: "current"}
	v := statetest.View(statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3", statetest.Down), service, revision)
	images := []api.MissingImage{{Service: "web", ID: "a"}, {Service: "web", ID: "b"}, {Service: "web", ID: "current"}}
	empty := assignment.ImageInventory{Complete: true}
	type nodes = map[string]assignment.ImageInventory
	for name, tc := range map[string]struct {
		nodes nodes
		want  string
	}{
		"no node has any":       {nodes{"n1": empty, "n2": empty}, "a b"},
		"an original":           {nodes{"n1": {Permanent: []string{"a"}, Complete: true}, "n2": empty}, "b"},
		"a copy":                {nodes{"n1": empty, "n2": {Collectable: []string{"b"}, Complete: true}}, "a"},
		"in the other store":    {nodes{"n1": empty, "n2": {Aliases: []string{"a"}, Complete: true}}, "b"},
		"an older node":         {nodes{"n1": empty, "n2": {}}, ""},
		"a node does not reply": {nodes{"n1": empty}, ""},
	} {
		ask := func(_ context.Context, id string) (assignment.ImageInventory, error) {
			if inventory, ok := tc.nodes[id]; ok {
				return inventory, nil
			}
			return assignment.ImageInventory{}, errdefs.ErrUnavailable
		}
		var got []string
		for _, image := range Missing(t.Context(), v, images, ask) {
			got = append(got, image.ID)
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: missing %v, want %q", name, got, tc.want)
		}
	}
}
