package rbac

import (
	"reflect"
	"slices"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// routes checks the routes that s gains or changes. A host belongs to the stacks that route it.
func (a *admission) routes(s *state.Service) {
	routes, _, _ := query.WantedRoutes(a.before, s) // an invalid label gives none; a skipped route could become active later
	had := query.Deref(a.before.ServiceByName(s.Spec.Name)).ActiveRoutes
	for _, r := range routes {
		if slices.ContainsFunc(had, func(o ingress.Route) bool { return reflect.DeepEqual(r, o) }) {
			continue
		}
		for _, name := range r.Secrets() {
			a.useValue(query.SecretValue, "", name)
		}
		matched := slices.ContainsFunc(had, func(o ingress.Route) bool { return o.Match() == r.Match() && o.Weight == r.Weight })
		switch {
		case matched:
		case r.Host == ingress.AnyHost:
			a.refuse("only an admin of the whole cluster may add a route for all hosts")
		case !a.rights.MayRoute(r.Host):
			a.refuse("a route for %s requires the grant host:%[1]s", r.Host)
		case a.routedByAnotherStack(r.Host, s.Spec.Labels[stackspec.Label]):
			a.refuse("the host %s or its wildcard belongs to another stack, and only an admin of the whole cluster may share it", r.Host)
		}
	}
}

// routedByAnotherStack includes a wildcard, from which a new host would take requests.
func (a *admission) routedByAnotherStack(host, stack string) bool {
	owners := slices.Collect(a.before.ServicesOfHost(host))
	if wildcard := ingress.Wildcard(host); len(owners) == 0 && wildcard != "" {
		owners = slices.Collect(a.before.ServicesOfHost(wildcard))
	}
	return slices.ContainsFunc(owners, func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] != stack })
}
