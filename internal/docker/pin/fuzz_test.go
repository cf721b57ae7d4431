package pin_test

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/internal/docker/pin"
)

// FuzzImage: any name of an image is refused, or pinned for good.
func FuzzImage(f *testing.F) {
	for _, image := range []string{"web", "web:1", "localhost:5000/a/b:c", "a@sha256:" + strings.Repeat("0", 64), "A", "", ":", "[::1]:5000/x", strings.Repeat("a", 300)} {
		f.Add(image)
	}
	ask := func(string) (registry.DistributionInspect, error) {
		return registry.DistributionInspect{Descriptor: ocispec.Descriptor{Digest: "sha256:" + "1111111111111111111111111111111111111111111111111111111111111111"}}, nil
	}
	f.Fuzz(func(t *testing.T, image string) {
		task := swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: image}}
		if pin.Image(&task, ask) != nil {
			return
		}
		pinned := task.ContainerSpec.Image
		if err := pin.Image(&task, ask); err != nil || task.ContainerSpec.Image != pinned {
			t.Fatalf("%q is %q, then %q, %v", image, pinned, task.ContainerSpec.Image, err)
		}
	})
}
