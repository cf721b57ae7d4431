package prepare

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/build"
	"shoal/cli/load/compose"
	"shoal/internal/docker/pin"
)

// BuiltNames has an entry for each image with a build section. It is true for those that do not come from a registry,
// which without includesNamed are only those that the files give no name.
func BuiltNames(p *compose.Project, includesNamed bool) map[string]bool {
	built := map[string]bool{}
	for _, b := range p.Builds {
		isUnnamed := strings.EqualFold(b.Name, p.Name+"-"+b.Service)
		built[b.Name] = built[b.Name] || isUnnamed || includesNamed
	}
	return built
}

// UsersOf returns the services that use one of the images.
func UsersOf(images map[string]bool, spec *stackspec.Spec) (services []*stackspec.Service) {
	for i, s := range spec.Services {
		if c := s.TaskTemplate.ContainerSpec; c != nil && images[c.Image] {
			services = append(services, &spec.Services[i])
		}
	}
	return services
}

// KeepBuilt gives the services that use a built image the one that they run. If isRequired, each of them must have one.
func KeepBuilt(ctx context.Context, api *client.Client, built map[string]bool, spec *stackspec.Spec, isRequired bool) error {
	for _, service := range UsersOf(built, spec) {
		running, _, err := api.InspectService(ctx, service.Name, swarm.ServiceInspectOptions{})
		if err != nil && !errdefs.IsNotFound(err) {
			return err
		}
		if running.Spec.Run == nil || running.Spec.Run.ImageID == "" || running.Spec.TaskTemplate.ContainerSpec == nil {
			if isRequired && service.Labels[stackspec.ProfileLabel] == "" { // the managers keep that of a job for clones
				return fmt.Errorf("service %s has no built image to keep: set image to one that you have pushed, or omit --no-build", service.Name)
			}
			continue
		}
		build.SetImage(service, running.Spec.TaskTemplate.ContainerSpec.Image)
		build.SetLabels(service, running.Spec.Labels)
		service.Run = new(*cmp.Or(service.Run, &runspec.Spec{}))
		service.Run.ImageID = running.Spec.Run.ImageID
		if p := running.Spec.TaskTemplate.Placement; p != nil {
			pin.SetPlatforms(&service.TaskTemplate, p.Platforms)
		}
	}
	return nil
}
