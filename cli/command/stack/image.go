package stack

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/internal/enginerr"
	"shoal/internal/pin"
)

// imageFlags say what is done about the images of a stack's services.
type imageFlags struct {
	resolve      string
	registryAuth bool
	warnOnce     bool // for each image, instead of for each service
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
	listed, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", inStack(name)))})
	if err != nil {
		return err
	}
	ctx = client.WithStack(ctx, name)
	running := map[string]swarm.ServiceSpec{}
	for _, service := range earlier {
		running[service.Name] = service.ServiceSpec
	}
	for _, service := range listed {
		running[service.Spec.Name] = service.Spec
	}
	var (
		all      sync.WaitGroup
		warnings = make([]string, len(spec.Services))
	)
	for n := range spec.Services {
		service := &spec.Services[n]
		c := service.TaskTemplate.ContainerSpec
		if c == nil || built[c.Image] || service.Run != nil && service.Run.ImageID != "" {
			continue
		}
		if i.registryAuth {
			if service.RegistryAuth, err = s.RegistryAuth(c.Image); err != nil {
				return fmt.Errorf("service %s: %w", service.Name, err)
			}
		}
		all.Go(func() { warnings[n] = resolveImage(ctx, api, i.resolve, service, running[service.Name]) })
	}
	all.Wait()
	for n, warning := range warnings {
		if i.warnOnce && slices.Contains(warnings[:n], warning) {
			warnings[n] = ""
		}
	}
	s.Warn(warnings)
	return ctx.Err()
}

// resolveImage leaves a service with the very image that it runs, where the file
// says the same name and either nobody wants to know what that is now, or the
// registry does not tell: its tasks would be replaced for nothing.
func resolveImage(ctx context.Context, api *client.Client, when string, s *stackspec.Service, running swarm.ServiceSpec) (warning string) {
	t := &s.TaskTemplate
	same := running.TaskTemplate.ContainerSpec != nil && pin.SameImage(running.TaskTemplate.ContainerSpec.Image, t.ContainerSpec.Image)
	asked := &lastError{Inspector: api}
	if when == "always" || when == "changed" && !same {
		if warning = pin.Resolve(ctx, asked, t, s.RegistryAuth); warning == "" {
			return ""
		}
	}
	if !same {
		return warning
	}
	c, now := *t.ContainerSpec, running.TaskTemplate.ContainerSpec.Image
	if warning != "" && now != c.Image {
		warning = fmt.Sprintf("image %s could not be accessed on a registry: service %s keeps its current image, %s", c.Image, s.Name, now)
		if errdefs.IsUnauthorized(asked.err) || errdefs.IsPermissionDenied(asked.err) || enginerr.RegistryDenied.Matches(fmt.Sprint(asked.err)) {
			warning += "; the registry denies access, and 'shoal registry ls' shows whether a working login covers this stack"
		}
	} else {
		warning = ""
	}
	c.Image, t.ContainerSpec = now, &c
	if p := running.TaskTemplate.Placement; p != nil {
		keepPlatforms(t, p.Platforms)
	}
	return warning
}

// lastError records why a registry has given no digest.
type lastError struct {
	pin.Inspector
	err error
}

func (l *lastError) DistributionInspect(ctx context.Context, image, auth string) (found registry.DistributionInspect, _ error) {
	found, l.err = l.Inspector.DistributionInspect(ctx, image, auth)
	return found, l.err
}

// keepPlatforms: those that an image exists for go with the image.
func keepPlatforms(t *swarm.TaskSpec, platforms []swarm.Platform) {
	if len(platforms) == 0 {
		return
	}
	placement := swarm.Placement{}
	if t.Placement != nil {
		placement = *t.Placement
	}
	placement.Platforms, t.Placement = platforms, &placement
}
