package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/internal/apierr"
	"shoal/internal/pin"
)

// imageFlags say what is done about the images of a stack's services.
type imageFlags struct {
	resolve      string
	registryAuth bool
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
		logins   = loginCache{}
		warnings = make([]string, len(spec.Services))
		errs     = make([]error, len(spec.Services))
	)
	for n := range spec.Services {
		service := &spec.Services[n]
		c := service.TaskTemplate.ContainerSpec
		if c == nil || built[c.Image] || service.Run != nil && service.Run.ImageID != "" {
			continue
		}
		if i.registryAuth {
			if service.RegistryAuth, err = logins.authFor(s, c.Image); err != nil {
				return fmt.Errorf("service %s: %w", service.Name, err)
			}
		}
		all.Go(func() { warnings[n], errs[n] = resolveImage(ctx, api, i.resolve, service, running[service.Name]) })
	}
	all.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for n, warning := range warnings {
		if slices.Contains(warnings[:n], warning) {
			warnings[n] = ""
		}
	}
	s.Warn(warnings)
	return ctx.Err()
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

// resolveImage leaves a service with the very image that it runs, where the file
// says the same name and either nobody wants to know what that is now, or the
// registry does not tell: its tasks would be replaced for nothing.
// A refused login is an error then, because every later deploy would keep the old image too.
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
	warning = fmt.Sprintf("image %s could not be accessed on a registry: service %s keeps its current image, %s", asked, s.Name, kept)
	if pin.IsDenied(errLookup) {
		warning += "; the registry denies access, and 'shoal registry ls' shows whether a working login covers this stack"
	}
	return warning, nil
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
