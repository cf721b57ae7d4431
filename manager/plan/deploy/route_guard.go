package deploy

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// planGuarded is planNumbered. An automatic rollback is planned again if it would open a route to more clients.
func (p *StackPlan) planGuarded(v *state.View, restore *state.DataRestore) error {
	if !p.automatic {
		return p.planNumbered(v, restore)
	}
	p.keepLoginSecrets(v)
	for round := 0; ; round++ {
		blank := *p
		if err := p.planNumbered(v, restore); err != nil || round == control.GuardRounds {
			return err
		}
		var restored []*state.Service
		for s := range p.view().ServicesOfStack(p.stack) {
			restored = append(restored, new(*s))
		}
		warnings := control.GuardRoutes(p.base, p.view(), restored...)
		if len(warnings) == 0 {
			return nil
		}
		*p = blank
		p.takeRoutes(restored)
		p.automaticWarnings = append(p.automaticWarnings, warnings...)
	}
}

// takeRoutes gives the services of the spec the routes and the labels of those with the same names.
func (p *StackPlan) takeRoutes(services []*state.Service) {
	p.spec.Services = slices.Clone(p.spec.Services)
	for _, s := range services {
		if i := slices.IndexFunc(p.spec.Services, func(wanted stackspec.Service) bool { return wanted.Name == s.Spec.Name }); i >= 0 {
			p.spec.Services[i].Labels = s.Spec.Labels
			p.spec.Services[i].Routes = s.Routes
			p.spec.Services[i].RouteOptions = s.RouteOptions
		}
	}
}

// keepLoginSecrets leaves the stack's secrets with which routes authenticate as they are, so that no removed user returns.
func (p *StackPlan) keepLoginSecrets(v *state.View) {
	for s := range v.ServicesOfStack(p.stack) {
		for _, r := range s.ActiveRoutes {
			p.keepSecret(v, r.BasicAuth)
			p.keepSecret(v, r.ClientCA)
		}
	}
}

func (p *StackPlan) keepSecret(v *state.View, name string) {
	secret := query.SecretValue.Newest(v, name)
	if secret == nil || secret.Spec.Labels[stackspec.Label] != p.stack {
		return
	}
	others := slices.DeleteFunc(slices.Clone(p.spec.Secrets), func(spec swarm.SecretSpec) bool { return spec.Name == name })
	p.spec.Secrets = append(others, secret.Spec)
}
