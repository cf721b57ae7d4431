package kube

import (
	"context"
	"fmt"
	"slices"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/ingress"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
)

type clusterReader interface {
	Whoami(context.Context) (access.Identity, error)
	ListRoutes(context.Context) (ingress.Status, error)
}

// Fit removes the routes and priorities that the caller may not add, so that they do not fail a deploy.
func Fit(ctx context.Context, client clusterReader, spec *stackspec.Spec, hooks []appspec.Hook) ([]string, error) {
	warnings, err := fitPriorities(ctx, client, allServices(spec, hooks))
	if err != nil || !slices.ContainsFunc(spec.Services, func(s stackspec.Service) bool { return len(s.Routes) > 0 }) {
		return warnings, err
	}
	internal, err := fitWildcards(ctx, client, spec)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, internal...)
	caller, err := client.Whoami(ctx)
	if err != nil || caller.Unrestricted() {
		return warnings, err
	}
	status, err := client.ListRoutes(ctx)
	return append(warnings, dropForbiddenRoutes(spec, caller.For(spec.Services[0].Labels[stackspec.Label]), status.Routes)...), err
}

func fitPriorities(ctx context.Context, client clusterReader, services []*stackspec.Service) (warnings []string, err error) {
	services = slices.DeleteFunc(services, func(s *stackspec.Service) bool { return valueOf(s.Scheduling).Priority <= 0 })
	if len(services) == 0 {
		return nil, nil
	}
	caller, err := client.Whoami(ctx)
	if err != nil || caller.For(services[0].Labels[stackspec.Label]).Has(access.Priority) {
		return nil, err
	}
	for _, s := range services {
		s.Scheduling = withoutPriority(*s.Scheduling)
		warnings = append(warnings, fmt.Sprintf("service %s gets no priority: that requires the grant %s", s.Name, access.Priority))
	}
	return warnings, nil
}

type settingsReader interface {
	RouteSettings(context.Context) (ingress.StoredSettings, error)
}

// fitWildcards gives wildcards an internal certificate unless the cluster has a DNS provider.
func fitWildcards(ctx context.Context, client clusterReader, spec *stackspec.Spec) (warnings []string, err error) {
	var wildcards []*ingress.Route
	for _, s := range spec.Services {
		for i, r := range s.Routes {
			if r.Optional && r.NeedsDNSChallenge() {
				wildcards = append(wildcards, &s.Routes[i])
			}
		}
	}
	if reader, canRead := client.(settingsReader); canRead && len(wildcards) > 0 {
		stored, err := reader.RouteSettings(ctx)
		if err != nil || stored.Settings.DNS.Provider != "" {
			return nil, err
		}
	}
	for _, r := range wildcards {
		r.TLS = ingress.TLSInternal
		warnings = appendNew(warnings, fmt.Sprintf(`%q gets a certificate from the internal authority, because the cluster has no DNS provider: `+
			`see "shoal route settings --help", and deploy again`, r.Host))
	}
	return warnings, nil
}

// dropForbiddenRoutes keeps the hosts that are in use, which an admin may have routed. Managers decide on those.
func dropForbiddenRoutes(spec *stackspec.Spec, rights access.Rights, existing []ingress.RouteStatus) (warnings []string) {
	if givesUpHost(spec, existing) { // to skip its replacement would take the site offline
		return nil
	}
	forbidden := func(r ingress.Route) bool {
		switch {
		case !r.Optional, slices.ContainsFunc(existing, func(o ingress.RouteStatus) bool { return o.Host == r.Host }):
			return false
		case r.Host == ingress.AnyHost:
			warnings = appendNew(warnings, "the routes without a host are skipped: only an admin of the whole cluster may add them")
		case !rights.MayRoute(r.Host):
			warnings = appendNew(warnings, fmt.Sprintf("the routes for %s are skipped: they require the grant host:%[1]s", r.Host))
		default:
			return false
		}
		return true
	}
	for i := range spec.Services {
		spec.Services[i].Routes = slices.DeleteFunc(spec.Services[i].Routes, forbidden)
	}
	return warnings
}

func givesUpHost(spec *stackspec.Spec, existing []ingress.RouteStatus) bool {
	services, hosts := map[string]bool{}, map[string]bool{}
	for _, s := range spec.Services {
		services[s.Name] = true
		for _, r := range s.Routes {
			hosts[r.Host] = true
		}
	}
	return slices.ContainsFunc(existing, func(r ingress.RouteStatus) bool { return services[r.Service] && !hosts[r.Host] })
}

func allServices(spec *stackspec.Spec, hooks []appspec.Hook) (services []*stackspec.Service) {
	for i := range spec.Services {
		services = append(services, &spec.Services[i])
	}
	for i := range hooks {
		services = append(services, &hooks[i].Service)
	}
	return services
}

// withoutPriority returns a policy without its priority, or nil if it has nothing else.
func withoutPriority(policy schedspec.Policy) *schedspec.Policy {
	policy.Priority = 0
	if policy.IsZero() {
		return nil
	}
	return &policy
}
