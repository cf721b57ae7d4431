package pages

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/core/specdiff"
)

// loadContainers is a fragment that is loaded once for each revision, because arguments
// are masked with a release's values, and reading those is audited.
func loadContainers(ctx context.Context, r request) ([]fact, error) {
	service, _, err := r.Client.InspectService(ctx, url.PathEscape(r.name()), swarm.ServiceInspectOptions{}) // Docker's client does not escape it
	if err != nil {
		return nil, err
	}
	masker, err := stackMasker(ctx, r, service.Spec.Labels[stackspec.Label])
	if err != nil {
		return nil, err
	}
	return containerFacts(service.Spec, masker), nil
}

// containerFacts describes the command of the main container, and the other containers.
func containerFacts(spec api.ServiceSpec, masker specdiff.Masker) []fact {
	var facts factList
	spec = sensitive.Hide(spec)
	main, run := cmp.Or(spec.TaskTemplate.ContainerSpec, &swarm.ContainerSpec{}), cmp.Or(spec.Run, &runspec.Spec{})
	facts.add("Command", masker.CommandLine(main.Command))
	facts.add("Arguments", masker.CommandLine(main.Args))
	add := func(kind string, containers []runspec.Container) {
		for _, c := range containers {
			facts.add(kind, c.Name+" ("+specdiff.Image(c.Spec.Image)+")", masker.CommandLine(slices.Concat(c.Spec.Command, c.Spec.Args)))
		}
	}
	add("Init container", run.InitContainers)
	add("Sidecar", run.Sidecars)
	return facts
}
