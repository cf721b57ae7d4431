package image

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

func TestUsersOfALogin(t *testing.T) {
	service := func(stack, name, image string, run *runspec.Spec) (s api.Service) {
		s.Spec.Name = name
		s.Spec.Labels = map[string]string{stackspec.Label: stack}
		s.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image}
		s.Spec.Run = run
		return s
	}
	var sidecar runspec.Container
	sidecar.Spec.Image = "registry.example/agent:1"
	got := usersOf(imagespec.LoginSpec{Registry: "registry.example", Stacks: []string{"shop*"}}, []api.Service{
		service("shop", "web", "registry.example/web:1", nil),
		service("shop", "sidecar", "redis:7", &runspec.Spec{Sidecars: []runspec.Container{sidecar}}),
		service("shop", "public", "redis:7", nil),
		service("shop", "built", "registry.example/web:1", &runspec.Spec{ImageID: "sha256:1"}),
		service("blog", "uncovered", "registry.example/web:1", nil),
	})
	if want := []string{"sidecar", "web"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
