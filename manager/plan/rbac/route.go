package rbac

import (
	"reflect"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// routes checks the routes that s gains or changes. A host belongs to the stacks that route it.
func (a *admission) routes(s *state.Service) {
	had := query.Deref(a.before.ServiceByName(s.Spec.Name)).ActiveRoutes
	for _, r := range a.changedRoutes(s) {
		a.routeReferences(r)
		matched := slices.ContainsFunc(had, func(o ingress.Route) bool { return o.Match() == r.Match() && o.Weight == r.Weight })
		switch {
		case matched, r.Hidden:
		case r.Host == ingress.AnyHost:
			a.refuse("only an admin of the whole cluster may add a route for all hosts")
		case !a.rights.MayRoute(r.Host):
			a.refuse("a route for %s requires the grant host:%[1]s", r.Host)
		case a.routedByAnotherStack(r.Host, s.Spec.Labels[stackspec.Label]):
			a.refuse("the host %s or its wildcard belongs to another stack, and only an admin of the whole cluster may share it", r.Host)
		case r.IsRouter() && a.coversForeignRouter(r.Host):
			a.refuse("a router for %s could restrict the routers of another stack, so only an admin of the whole cluster may add it", r.Host)
		}
	}
}

// changedRoutes includes skipped routes, which could become active later. An invalid label gives none.
func (a *admission) changedRoutes(s *state.Service) []ingress.Route {
	old := query.Deref(a.before.ServiceByName(s.Spec.Name))
	unchanged := slices.Concat(old.ActiveRoutes, activeOwnRoutes(a.before, &old))
	return slices.DeleteFunc(query.OwnRoutes(a.before, s), func(r ingress.Route) bool {
		return slices.ContainsFunc(unchanged, func(o ingress.Route) bool { return reflect.DeepEqual(r, o) })
	})
}

func (a *admission) coversForeignRouter(host string) bool {
	if !strings.HasPrefix(host, "*.") {
		return false
	}
	isCovered := func(r ingress.Route) bool { return r.IsRouter() && ingress.Wildcard(r.Host) == host }
	for s := range a.before.ServicesRouted() {
		if !a.rights.CanDeploy(s.Spec.Labels[stackspec.Label]) && slices.ContainsFunc(s.ActiveRoutes, isCovered) {
			return true
		}
	}
	return false
}

// activeOwnRoutes returns the active routes of s as they are without the cluster's shared options, which an admin has chosen.
func activeOwnRoutes(v *state.View, s *state.Service) []ingress.Route {
	if !slices.ContainsFunc(s.ActiveRoutes, func(r ingress.Route) bool { return len(r.Use) > 0 }) {
		return nil
	}
	return slices.DeleteFunc(query.OwnRoutes(v, s), func(r ingress.Route) bool {
		return !slices.ContainsFunc(s.ActiveRoutes, func(o ingress.Route) bool { return o.Match() == r.Match() && o.Respond == r.Respond })
	})
}

func (a *admission) routeReferences(r ingress.Route) {
	for _, name := range r.Secrets() {
		a.useValue(query.SecretValue, "", name)
	}
	for _, name := range r.Configs() {
		a.useValue(query.ConfigValue, "", name)
	}
	name := r.ForwardAuth.Service
	if name == "" {
		return
	}
	stack := stackOfName(a.after, strings.ToLower(name))
	if s := a.after.ServiceByName(name); s != nil {
		stack = s.Spec.Labels[stackspec.Label]
	}
	if !a.rights.Covers(stack) {
		a.refuse("service %s of forward_auth is out of scope: use shared options in which an admin has named it", name)
	}
}

// maintenance reports whether a change to the cluster concerns only maintenance, and then checks it.
func (a *admission) maintenance(old, next state.Object) bool {
	before, isCluster := old.(*state.Cluster)
	after, remains := next.(*state.Cluster)
	if !isCluster || !remains {
		return false
	}
	rest := *after
	rest.Maintenance = before.Maintenance
	if !state.SameJSON(&rest, before) || state.SameJSON(after.Maintenance, before.Maintenance) {
		return false
	}
	for _, m := range slices.Concat(before.Maintenance, after.Maintenance) {
		isSame := func(o ingress.Maintenance) bool { return reflect.DeepEqual(m, o) }
		if slices.ContainsFunc(before.Maintenance, isSame) && slices.ContainsFunc(after.Maintenance, isSame) {
			continue
		}
		a.subject = "host " + m.Host
		owners := slices.Collect(a.before.ServicesOfHost(m.Host))
		isForeign := func(s *state.Service) bool { return !a.rights.CanDeploy(s.Spec.Labels[stackspec.Label]) }
		if slices.ContainsFunc(owners, isForeign) || len(owners) == 0 && !a.rights.MayRoute(m.Host) {
			a.refuse("its maintenance requires a credential for all stacks that route it")
		}
	}
	return true
}

// routedByAnotherStack includes a wildcard, from which a new host would take requests.
func (a *admission) routedByAnotherStack(host, stack string) bool {
	owners := slices.Collect(a.before.ServicesOfHost(host))
	if wildcard := ingress.Wildcard(host); len(owners) == 0 && wildcard != "" {
		owners = slices.Collect(a.before.ServicesOfHost(wildcard))
	}
	return slices.ContainsFunc(owners, func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] != stack })
}
