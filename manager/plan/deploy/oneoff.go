package deploy

import (
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// UndeployedPlan prepares a one-off task of a service that its stack does not have.
type UndeployedPlan struct {
	// Changes create the networks, secrets, configs and claims that the task lacks. After is the state with them.
	Changes []state.Change
	After   *state.View
	// Service is what a deploy would create. It exists only in Preview.
	Service *state.Service
	Preview *state.View
}

// PlanUndeployed changes nothing that the stack has deployed, and records no revision. u.Spec has passed [CheckStack].
func PlanUndeployed(v *state.View, u *stackspec.Undeployed, hosts []allocator.HostNetwork, now time.Time) (*UndeployedPlan, error) {
	stack := v.Stack(u.Stack)
	switch {
	case stack == nil || stack.Going():
		return nil, apierr.NotFound("stack", u.Stack)
	case len(u.Spec.Services) != 1:
		return nil, apierr.Invalid("invalid Undeployed: its spec must have one service")
	case v.ServiceByName(u.Spec.Services[0].Name) != nil:
		return nil, apierr.Conflict("service %s has been deployed meanwhile: run the command again", u.Spec.Services[0].Name)
	}
	deployed := query.Deref(v.StackRevision(u.Stack, stack.Revision)).Spec
	wanted := withoutTraffic(u.Spec.Services[0])
	resources := &StackPlan{stack: u.Stack, spec: lackedResources(v, &u.Spec, &deployed, wanted), now: now, newID: id.New, hosts: hosts}
	if err := resources.run(v); err != nil {
		return nil, err
	}
	// Without comparesOnly, it would count as the new name of a service whose volume it shares.
	service := &StackPlan{stack: u.Stack, now: now, newID: id.New, comparesOnly: true}
	service.spec.Services = []stackspec.Service{wanted}
	if err := service.placeProjectPaths(v, u.ProjectPaths); err != nil {
		return nil, err
	}
	if err := service.run(resources.view()); err != nil {
		return nil, err
	}
	preview := service.view()
	if preview.ServiceByName(wanted.Name) == nil {
		return nil, apierr.Conflict("stack %s is a clone: %s", u.Stack, strings.Join(service.leftOut, "; "))
	}
	return &UndeployedPlan{Changes: resources.Changes, After: resources.view(), Service: preview.ServiceByName(wanted.Name), Preview: preview}, nil
}

// withoutTraffic removes what a one-off task does not get, and what could conflict with other services.
func withoutTraffic(s stackspec.Service) stackspec.Service {
	s.EndpointSpec = nil
	s.Routes = nil
	s.RouteOptions = nil
	s.DependsOn = nil
	s.Labels = withoutProfile(s.Labels)
	return s
}

// lackedResources returns the objects of spec that s uses and the stack has not deployed.
// A value without data is generated, or its file is missing: it must exist.
func lackedResources(v *state.View, spec, deployed *stackspec.Spec, s stackspec.Service) stackspec.Spec {
	users := []stackspec.Service{s}
	return stackspec.Spec{
		Networks: slices.DeleteFunc(missingNetworks(v, spec), func(n network.CreateRequest) bool { return !attached(users, n.Name) }),
		Secrets: slices.DeleteFunc(slices.Clone(spec.Secrets), func(secret swarm.SecretSpec) bool {
			isDeployed := declares(declaredSecrets(deployed), secret.Name) || hasServices(v, query.SecretValue, secret.Name)
			return isDeployed || len(secret.Data) == 0 || !usesSecret(users, secret.Name)
		}),
		Configs: slices.DeleteFunc(slices.Clone(spec.Configs), func(config swarm.ConfigSpec) bool {
			isDeployed := declares(declaredConfigs(deployed), config.Name) || hasServices(v, query.ConfigValue, config.Name)
			return isDeployed || len(config.Data) == 0 || !usesConfig(users, config.Name)
		}),
		Claims:          lackedClaims(v, spec.Claims, users),
		ExternalVolumes: slices.DeleteFunc(slices.Clone(spec.ExternalVolumes), func(name string) bool { return !mounts(users, name) }),
	}
}

func declares(list []declaration, name string) bool {
	return slices.ContainsFunc(list, func(d declaration) bool { return d.name == name })
}

// hasServices reports whether a secret or config is used by more than one-off tasks.
func hasServices(v *state.View, kind query.ValueKind, name string) bool {
	value := kind.Named(v, name)
	return value != nil && slices.ContainsFunc(slices.Collect(v.ServicesUsing(value.ID)), func(s *state.Service) bool { return s.OneOff == nil })
}

func lackedClaims(v *state.View, claims []volumespec.Claim, users []stackspec.Service) (lacked []volumespec.Claim) {
	for _, c := range claims {
		if v.VolumeClaim(c.Name) == nil && mounts(users, c.Name) {
			c.OnDelete = volumespec.Keep // the data must outlast the task
			lacked = append(lacked, c)
		}
	}
	return lacked
}
