package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
)

// Images says how the tags of a stack are resolved.
type Images struct {
	// When a registry is asked: "always", "changed" or "never".
	When string
	// Built has the names that no registry is asked for.
	Built map[string]bool
	// Running has the specs whose images may be kept. The last of a name counts.
	Running []swarm.ServiceSpec
	// Auth, if set, returns the credentials that the nodes get for an image.
	Auth func(image string) (string, error)
}

// Resolve pins the images of spec to the digests that their tags have now.
func (i Images) Resolve(ctx context.Context, api *client.Client, stack string, spec *stackspec.Spec) (warnings []string, err error) {
	ctx = client.WithStack(ctx, stack)
	running := map[string]swarm.ServiceSpec{}
	for _, service := range i.Running {
		running[service.Name] = service
	}
	var (
		all       sync.WaitGroup
		byService = make([]string, len(spec.Services))
		errs      = make([]error, len(spec.Services))
	)
	defer all.Wait()
	for n := range spec.Services {
		service := &spec.Services[n]
		c := service.TaskTemplate.ContainerSpec
		hasImageID := service.Run != nil && service.Run.ImageID != ""
		if c == nil || i.Built[c.Image] || hasImageID {
			continue
		}
		if i.Auth != nil {
			if service.RegistryAuth, err = i.Auth(c.Image); err != nil {
				return nil, fmt.Errorf("service %s: %w", service.Name, err)
			}
		}
		all.Go(func() { byService[n], errs[n] = resolveImage(ctx, api, i.When, service, running[service.Name]) })
	}
	all.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	for _, warning := range byService {
		if warning != "" && !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
	}
	return warnings, ctx.Err()
}

// resolveImage leaves a service with the very image that it runs, where the file
// says the same name and either nobody wants to know what that is now, or no
// registry has ever had it. Any other failed lookup of such a tag is an error, because the tag may have moved.
func resolveImage(ctx context.Context, api *client.Client, when string, s *stackspec.Service, running swarm.ServiceSpec) (warning string, _ error) {
	t := &s.TaskTemplate
	same := running.TaskTemplate.ContainerSpec != nil && pin.SameImage(running.TaskTemplate.ContainerSpec.Image, t.ContainerSpec.Image)
	asksRegistry := when == "always" || when == "changed" && !same
	var errLookup error
	if asksRegistry {
		if errLookup = pin.Resolve(ctx, api, t, s.RegistryAuth); errLookup == nil {
			return "", nil
		}
		warning = pin.Warning(t.ContainerSpec.Image)
	}
	if !same {
		return warning, nil
	}
	asked := t.ContainerSpec.Image
	keepImage(t, running.TaskTemplate)
	kept := t.ContainerSpec.Image
	if errLookup == nil || kept == asked {
		return "", nil
	}
	if apierr.ReasonOf(errLookup) == apierr.RefusedLogin {
		return "", fmt.Errorf("service %s: the registry refuses the login for image %s; renew it with 'shoal registry login %s', "+
			"or with 'docker login' if you use --with-registry-auth; to keep the running images, pass --resolve-image changed",
			s.Name, asked, imagespec.RegistryOf(asked))
	}
	remedy := "try again when the registry responds"
	if pin.IsDenied(errLookup) {
		remedy = "check with 'shoal registry ls' that a working login covers this stack"
	}
	return "", fmt.Errorf("service %s: cannot check whether the tag of image %s has moved: %s; %s, or pass --resolve-image changed to keep the running images",
		s.Name, asked, errLookup.Error(), remedy)
}

func keepImage(t *swarm.TaskSpec, running swarm.TaskSpec) {
	container := *t.ContainerSpec
	container.Image = running.ContainerSpec.Image
	t.ContainerSpec = &container
	if running.Placement != nil {
		keepPlatforms(t, running.Placement.Platforms)
	}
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
