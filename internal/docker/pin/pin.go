// Package pin fixes the image of a service to what its tag means now, so that
// all tasks of a deployment run the same, whenever they pull.
package pin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"
)

// Image replaces the image's tag by the digest that the registry has for it,
// and notes the platforms that it exists for. ask asks the registry. Where that
// fails, which is the error, only the tag latest is filled in.
func Image(t *swarm.TaskSpec, ask func(image string) (registry.DistributionInspect, error)) error {
	if t.ContainerSpec == nil {
		return nil
	}
	if _, err := digest.Parse(t.ContainerSpec.Image); err == nil {
		return nil // the id of an image: no registry knows it
	}
	named, err := reference.ParseNormalizedNamed(t.ContainerSpec.Image)
	if err != nil {
		return nil // refused elsewhere
	}
	named = reference.TagNameOnly(named)
	c := *t.ContainerSpec
	c.Image, t.ContainerSpec = reference.FamiliarString(named), &c
	found, err := ask(c.Image)
	if err != nil {
		return fmt.Errorf("digest of image %s: %w", c.Image, err)
	}
	if _, ok := named.(reference.Canonical); !ok {
		if pinned, err := reference.WithDigest(named, found.Descriptor.Digest); err == nil {
			c.Image = reference.FamiliarString(pinned)
		}
	}
	SetPlatforms(t, Platforms(found))
	return nil
}

// Timeout is how long [Resolve] waits for a registry.
const Timeout = 5 * time.Second

// Inspector asks a registry about an image.
type Inspector interface {
	DistributionInspect(ctx context.Context, image, auth string) (registry.DistributionInspect, error)
}

// Resolve is [Image] for clients. Most of them report its error with [Warning].
func Resolve(ctx context.Context, api Inspector, t *swarm.TaskSpec, auth string) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return Image(t, func(image string) (registry.DistributionInspect, error) {
		return api.DistributionInspect(ctx, image, auth)
	})
}

// Warning is what Docker says where an image could not be pinned.
func Warning(image string) string {
	return fmt.Sprintf("image %s could not be accessed on a registry to record\nits digest. Each node will access %s independently,\npossibly leading to different nodes running different\nversions of the image.\n", image, image)
}

// Platforms returns those of an image, as a placement names them.
func Platforms(found registry.DistributionInspect) (platforms []swarm.Platform) {
	for _, p := range found.Platforms {
		arch := p.Architecture
		if strings.EqualFold(arch, "arm") { // nodes say armv7l and the like
			arch = ""
		}
		platforms = append(platforms, swarm.Platform{Architecture: arch, OS: p.OS})
	}
	return platforms
}

// SetPlatforms limits a task to the platforms of its image, if they are known. It does not change a shared placement.
func SetPlatforms(t *swarm.TaskSpec, platforms []swarm.Platform) {
	if len(platforms) == 0 {
		return
	}
	placement := swarm.Placement{}
	if t.Placement != nil {
		placement = *t.Placement
	}
	placement.Platforms = platforms
	t.Placement = &placement
}
