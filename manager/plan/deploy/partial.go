package deploy

import (
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanNetworks creates the networks of spec that do not exist. It records no revision.
func PlanNetworks(v *state.View, stack string, spec *stackspec.Spec, hosts []allocator.HostNetwork, now time.Time) (*StackPlan, error) {
	p := &StackPlan{stack: stack, spec: stackspec.Spec{Networks: missingNetworks(v, spec)}, now: now, newID: id.New, hosts: hosts}
	return p, p.run(v)
}

func missingNetworks(v *state.View, spec *stackspec.Spec) []network.CreateRequest {
	return slices.DeleteFunc(slices.Clone(spec.Networks), func(n network.CreateRequest) bool { return v.NetworkByName(n.Name) != nil })
}

// PlanJob creates a job in a stack, with what it needs of spec: networks, claims and
// dependencies that do not exist, and spec's versions of its secrets and configs. It
// changes no other service, and records no revision.
func PlanJob(v *state.View, stack string, spec *stackspec.Spec, job stackspec.Service, now time.Time) (changes []state.Change, serviceID string, err error) {
	draft := state.NewDraft(v)
	if old := v.ServiceByName(job.Name); old != nil && old.Spec.Labels[stackspec.Label] == stack && query.IsJob(old.Spec.Mode) {
		changes = append(changes, state.Delete(state.KindService, old.ID)) // it may be complete
		if err := draft.Add(changes); err != nil {
			return nil, "", err
		}
	}
	part := stackspec.Spec{Services: withMissingDependencies(v, spec, job), Networks: missingNetworks(v, spec)}
	for _, s := range spec.Secrets {
		if usesSecret(part.Services, s.Name) {
			part.Secrets = append(part.Secrets, s)
		}
	}
	for _, c := range spec.Configs {
		if usesConfig(part.Services, c.Name) {
			part.Configs = append(part.Configs, c)
		}
	}
	for _, c := range spec.Claims {
		if v.VolumeClaim(c.Name) == nil && mounts(part.Services, c.Name) {
			if mounts(spec.Services, c.Name) {
				c.OnDelete = volumespec.Keep // the data must outlast the job
			}
			part.Claims = append(part.Claims, c)
		}
	}
	p := &StackPlan{stack: stack, spec: part, now: now, newID: id.New}
	if err := p.run(draft.View()); err != nil {
		return nil, "", err
	}
	created := p.view().ServiceByName(job.Name)
	if created == nil {
		return nil, "", apierr.Conflict("stack %s is a clone: %s", stack, strings.Join(p.leftOut, "; "))
	}
	return append(changes, p.Changes...), created.ID, nil
}

// withMissingDependencies returns s and the services of spec that it waits for, directly
// or not, and that do not exist.
func withMissingDependencies(v *state.View, spec *stackspec.Spec, s stackspec.Service) []stackspec.Service {
	services := []stackspec.Service{s}
	for i := 0; i < len(services); i++ {
		for _, d := range services[i].DependsOn {
			named := func(s stackspec.Service) bool { return strings.EqualFold(s.Name, d.Service) }
			if at := slices.IndexFunc(spec.Services, named); at >= 0 && v.ServiceByName(d.Service) == nil && !slices.ContainsFunc(services, named) {
				services = append(services, spec.Services[at])
			}
		}
	}
	return services
}

func usesSecret(services []stackspec.Service, name string) bool {
	return slices.ContainsFunc(services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(s.TaskTemplate.ContainerSpec.Secrets, func(r *swarm.SecretReference) bool { return r.SecretName == name }) ||
			ingress.UseSecret(routesAndOptions(s), name)
	})
}

func usesConfig(services []stackspec.Service, name string) bool {
	return slices.ContainsFunc(services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(s.TaskTemplate.ContainerSpec.Configs, func(r *swarm.ConfigReference) bool { return r.ConfigName == name }) ||
			slices.ContainsFunc(routesAndOptions(s), func(r ingress.Route) bool { return slices.Contains(r.Configs(), name) })
	})
}

func mounts(services []stackspec.Service, volume string) bool {
	return slices.ContainsFunc(services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(binding.Mounts(&s.TaskTemplate), func(m binding.Mount) bool { return m.Source == volume })
	})
}

func attached(services []stackspec.Service, name string) bool {
	return slices.ContainsFunc(services, func(s stackspec.Service) bool {
		return slices.ContainsFunc(s.TaskTemplate.Networks, func(n swarm.NetworkAttachmentConfig) bool { return n.Target == name })
	})
}

// PlanPrune removes the stack's networks, secrets and configs that spec neither has
// nor refers to, and that nothing uses.
func PlanPrune(v *state.View, stack string, spec *stackspec.Spec) (changes []state.Change) {
	for _, r := range obsolete(v, stack, spec) {
		used := len(slices.Collect(v.ServicesUsing(r.ID)))+len(slices.Collect(query.RoutesUsing(v, r.ID))) > 0
		if r.Kind == state.KindNetwork {
			used = len(query.Users(v, v.Network(r.ID), 1)) > 0
		}
		if user, _ := query.ClusterUser(v, r.ID); !used && user == "" {
			changes = append(changes, state.Delete(r.Kind, r.ID))
		}
	}
	return changes
}
