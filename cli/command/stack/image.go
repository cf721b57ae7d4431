package stack

import (
	"context"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/workflow/prepare"
)

// imageFlags say what is done about the images of a stack's services.
type imageFlags struct {
	resolve      string
	registryAuth bool
	pull         bool
}

func (i *imageFlags) add(f *command.Flags) {
	i.resolve = "always"
	f.Choice(&i.resolve, "resolve-image", "Query the registry to resolve image tags to digests", "always", "changed", "never").Def(`"always"`)
	f.Toggle(&i.registryAuth, "with-registry-auth", "Send registry authentication details to the nodes")
}

// resolveImages fixes the images of spec to the digests that their tags have
// now, and adds the user's credentials. Images that are built here stay as they
// are.
func resolveImages(ctx context.Context, s *command.Shell, api *client.Client, i *imageFlags, name string, spec *stackspec.Spec, built map[string]bool, earlier ...stackspec.Service) error {
	listed, err := runningSpecs(ctx, api, name)
	if err != nil {
		return err
	}
	return resolveAgainst(ctx, s, api, i, name, spec, built, listed, earlier)
}

// resolveAgainst is resolveImages for a caller that knows the running services.
func resolveAgainst(
	ctx context.Context, s *command.Shell, api *client.Client, i *imageFlags, name string, spec *stackspec.Spec, built map[string]bool,
	listed []swarm.ServiceSpec, earlier []stackspec.Service,
) error {
	images := prepare.Images{When: i.resolve, Pull: i.pull, Built: built}
	for _, service := range earlier {
		images.Running = append(images.Running, service.ServiceSpec)
	}
	images.Running = append(images.Running, listed...)
	if i.registryAuth {
		logins := loginCache{}
		images.Auth = func(image string) (string, error) { return logins.authFor(s, image) }
	}
	warnings, err := images.Resolve(ctx, api, name, spec)
	s.Warn(warnings)
	return err
}

// loginCache has the user's credentials by registry, so that missing ones cause one warning.
type loginCache map[string]string

func (c loginCache) authFor(s *command.Shell, image string) (string, error) {
	host := imagespec.RegistryOf(image)
	if auth, isKnown := c[host]; isKnown {
		return auth, nil
	}
	auth, err := s.RegistryAuth(image)
	if err == nil {
		c[host] = auth
	}
	return auth, err
}
