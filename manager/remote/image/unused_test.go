package image

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestKeptRevisionsKeepTheirImages(t *testing.T) {
	sum := "sha256:" + strings.Repeat("a", 64)
	spec := func(ref string) (s api.ServiceSpec) {
		s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: ref}
		return s
	}
	stack := func(ref string) stackspec.Spec { return stackspec.Spec{Services: []api.ServiceSpec{spec(ref)}} }
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{Sidecars: []runspec.Container{{Spec: swarm.ContainerSpec{Image: "docker.io/library/side"}}}}
	v := statetest.New(service, revision,
		&state.Stack{Name: "s"}, &state.StackRevision{Stack: "s", Number: 1, Spec: stack("pinned:1@" + sum)},
		&state.Release{Name: "r", History: []appspec.Revision{{Number: 1}}},
		&state.ReleaseContent{Release: "r", Number: 1, Content: appspec.Content{
			Spec: stack("chart:1"), Hooks: []appspec.Hook{{Service: spec("hook:1")}},
		}},
	).View()
	for name, kept := range map[string]bool{
		"web:1": true, "side:latest": true, "pinned@" + sum: true, "chart:1": true, "hook:1": true, "web:2": false, "pinned:1": false,
	} {
		if got := Unused(t.Context(), v, "n1", []assignment.Image{{ID: "id", Names: []string{name}}}, nil); (len(got) == 0) != kept {
			t.Errorf("%s: unused %v", name, got)
		}
	}
}

func TestOneCopySurvivesSimultaneousCollections(t *testing.T) {
	v := statetest.New(statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3")).View()
	copied, built := assignment.ImageInventory{Collectable: []string{"id"}}, assignment.ImageInventory{Permanent: []string{"id"}}
	for want, nodes := range map[string]map[string]assignment.ImageInventory{
		"n2 n3": {"n1": copied, "n2": copied, "n3": copied},
		"n1 n2": {"n1": copied, "n2": copied, "n3": built},
		"":      {"n2": copied, "n3": {}},
	} {
		ask := func(_ context.Context, id string) (assignment.ImageInventory, error) {
			if inventory, ok := nodes[id]; ok {
				return inventory, nil
			}
			return built, errdefs.ErrUnavailable
		}
		var removing []string
		for _, id := range slices.Sorted(maps.Keys(nodes)) {
			if nodes[id].Collectable != nil && Unused(t.Context(), v, id, []assignment.Image{{ID: "id", BuiltID: "id"}}, ask) != nil {
				removing = append(removing, id)
			}
		}
		if got := strings.Join(removing, " "); got != want {
			t.Errorf("%v: removed on %q, want %q", nodes, got, want)
		}
	}
}
