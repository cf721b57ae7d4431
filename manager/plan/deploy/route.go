package deploy

import (
	"reflect"
	"slices"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// routeRank orders the writes. A published port 80 goes before the optional routes that would take it,
// and routes before those that depend on them.
func (n *next) routeRank() int {
	if query.RoutesDependOnStack(&n.to.Service) {
		return 2
	}
	return min(len(n.to.Routes), 1)
}

// stillWanted returns the active routes of a proposed service that it asks for again, unchanged.
func stillWanted(v *state.View, s *state.Service) []ingress.Route {
	wanted, _, _ := query.WantedRoutes(v, s) // admission reports the error
	return slices.DeleteFunc(slices.Clone(s.ActiveRoutes), func(r ingress.Route) bool {
		return !slices.ContainsFunc(wanted, func(o ingress.Route) bool { return reflect.DeepEqual(r, o) })
	})
}

// reviewRoutes adds the warnings about a service's routes. It also has an unchanged service admitted
// again if one of its secrets has become invalid, or if a route that was skipped is now possible.
func (p *StackPlan) reviewRoutes(n *next) {
	p.Out.Warnings = append(p.Out.Warnings, control.RouteWarnings(p.view(), &n.to.Service)...)
	if n.action != stackspec.Keep {
		return
	}
	active, _, err := control.ResolveRoutes(p.view(), &n.to.Service)
	if err != nil || !state.SameJSON(active, n.old.ActiveRoutes) {
		n.action = stackspec.Update
	}
}

// checkAuthServices follows the writes, because a route may ask a service that comes later.
func (p *StackPlan) checkAuthServices(list []*next) {
	if p.isRollback() || p.faults.Err() != nil {
		return
	}
	for _, n := range list {
		if s := p.view().ServiceByName(n.wanted.Name); s != nil {
			p.faults.Add("service", n.wanted.Name, control.CheckAuthServices(p.view(), s, s.ActiveRoutes))
		}
	}
}

// dependentRoutes follows the writes, because two services may each depend on the other's labels.
func (p *StackPlan) dependentRoutes() error {
	if p.faults.Err() != nil {
		return nil
	}
	changes, err := control.WithDependentRoutes(p.view(), p.stack, nil)
	if err != nil {
		return err
	}
	p.Out.Changed = p.Out.Changed || len(changes) > 0
	return p.put(changes...)
}

// routesAndOptions returns everything in the settings of a service that can name a secret or config for a route.
func routesAndOptions(s stackspec.Service) []ingress.Route {
	routes := slices.Clone(s.Routes)
	for _, shared := range s.RouteOptions {
		routes = append(routes, shared.Options)
	}
	return routes
}
