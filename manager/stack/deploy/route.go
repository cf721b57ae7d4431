package deploy

import (
	"reflect"
	"slices"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/control"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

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
