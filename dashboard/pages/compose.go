package pages

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// Composer shows specs as compose files, without secrets.
type Composer interface {
	Describe(stack string, spec stackspec.Spec, mask specdiff.Masker) (string, error)
	// Compare returns lines whose sign is '-', '+' or a space.
	Compare(stack string, from, to stackspec.Spec, mask specdiff.Masker) ([]specdiff.Line, error)
}

// difference is what has changed between two revisions.
type difference struct {
	Lines []specdiff.Line
	// Notes and Changes are what a compose file does not show.
	Notes   []string
	Changes []specdiff.Change
}

func (r request) compare(stack string, from, to stackspec.Spec, mask specdiff.Masker) (d difference, err error) {
	if r.composer == nil {
		return difference{Changes: mask.CompareStacks(from, to)}, nil
	}
	for _, after := range to.Services {
		if i := slices.IndexFunc(from.Services, func(s stackspec.Service) bool { return s.Name == after.Name }); i >= 0 {
			d.Notes = append(d.Notes, contentChanges(from.Services[i], after)...)
		}
	}
	slices.Sort(d.Notes)
	d.Notes = mapped(slices.Compact(d.Notes), mask.Text)
	d.Lines, err = r.composer.Compare(stack, from, to, mask)
	return d, err
}

func servicesOfPlan(plan stackspec.Plan) (before, after stackspec.Spec) {
	for _, a := range plan.Actions {
		if a.Old != nil {
			before.Services = append(before.Services, *a.Old)
		}
		if a.New != nil {
			after.Services = append(after.Services, *a.New)
		}
	}
	return before, after
}

func contentChanges(before, after stackspec.Service) (notes []string) {
	old := contentVersions(before)
	for name, version := range contentVersions(after) {
		if old[name] != "" && old[name] != version {
			notes = append(notes, name+" has changed.")
		}
	}
	if before.TaskTemplate.ForceUpdate < after.TaskTemplate.ForceUpdate {
		notes = append(notes, "Service "+after.Name+" was restarted.")
	}
	return notes
}

// contentVersions returns the IDs of what a service refers to, by the names that users know.
func contentVersions(s stackspec.Service) map[string]string {
	run := cmp.Or(s.Run, &runspec.Spec{})
	container := cmp.Or(stackspec.WithOriginalSources(s.ServiceSpec).TaskTemplate.ContainerSpec, &swarm.ContainerSpec{})
	versions := map[string]string{"The built image of " + s.Name: run.ImageID}
	for _, ref := range container.Configs {
		versions["Config "+ref.ConfigName] = ref.ConfigID
	}
	for _, ref := range container.Secrets {
		name := "Secret " + ref.SecretName
		for _, m := range container.Mounts {
			if ref.File == nil || !slices.Contains(run.Binds, runspec.Bind{Target: path.Clean(m.Target), Archive: ref.File.Name}) {
				continue
			}
			name = "The content of " + m.Target + " in " + s.Name
			if m.Source != stackspec.ShippedSource {
				name = "The content of " + m.Source
			}
		}
		versions[name] = ref.SecretID
	}
	return versions
}

// nameNetworks replaces the IDs in the stored specs of a service.
func nameNetworks(ctx context.Context, r request, specs ...swarm.ServiceSpec) {
	networks, _ := r.Client.NetworkList(ctx, network.ListOptions{}) // an ID can be compared too
	names := map[string]string{}
	for _, n := range networks {
		names[n.ID] = n.Name
	}
	for _, spec := range specs {
		for i, n := range spec.TaskTemplate.Networks {
			spec.TaskTemplate.Networks[i].Target = cmp.Or(names[n.Target], n.Target)
		}
	}
}
