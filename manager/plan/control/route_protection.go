package control

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/core/routematch"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// protectionLoss says that a rollback lets more clients through: the requests for changed go from one route to another.
type protectionLoss struct {
	changed  ingress.Route
	from, to *serviceRoute
}

// lostProtections looks up a request for each route that the rollback of s removes or restores, as a proxy
// would before and after it, and reports where more clients get through.
func lostProtections(before, after *state.View, s *state.Service) (losses []protectionLoss) {
	old := query.Deref(before.Service(s.ID))
	removed := withoutRoutes(old.ActiveRoutes, s.ActiveRoutes)
	restored := withoutRoutes(s.ActiveRoutes, old.ActiveRoutes)
	isInStack := func(r *serviceRoute) bool {
		return r != nil && r.service.Spec.Labels[stackspec.Label] == s.Spec.Labels[stackspec.Label]
	}
	for _, changed := range slices.Concat(removed, restored) {
		from := routeFor(before, &old, changed)
		to := routeFor(after, s, changed)
		if changed.Preview || !isInStack(from) || !isInStack(to) { // a preview follows the route that it is derived from
			continue
		}
		if len(describeLosses(from.route, to.route)) > 0 {
			losses = append(losses, protectionLoss{changed: changed, from: from, to: to})
		}
	}
	return losses
}

// protectionWarnings names the protections that the rollback of s removes.
func protectionWarnings(before, after *state.View, s *state.Service) (warnings []string) {
	for _, loss := range lostProtections(before, after, s) {
		warnings = append(warnings, fmt.Sprintf("service %s: the rollback %s of route %s: if that is not intended, protect the route again",
			loss.to.service.Spec.Name, strings.Join(describeLosses(loss.from.route, loss.to.route), " and "), loss.changed.Match()))
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// describeLosses says how a route admits more clients than the one that it replaces.
func describeLosses(from, to *ingress.Route) (lost []string) {
	if reachesTasks := to.Port != 0; !reachesTasks {
		return nil
	}
	if refusesClients(from) {
		lost = append(lost, fmt.Sprintf("removes the %d response", from.Respond))
	}
	if from.Authenticates() && !to.Authenticates() {
		lost = append(lost, "removes the authentication")
	}
	if restoresPasswords(from, to) {
		lost = append(lost, "restores earlier passwords")
	}
	switch {
	case !widensAllowList(from, to):
	case len(to.Allow) == 0:
		lost = append(lost, "removes the allow list")
	default:
		lost = append(lost, "widens the allow list")
	}
	return lost
}

// refusesClients is false for a route that stands in for one that could not be activated.
func refusesClients(r *ingress.Route) bool { return r.Respond/100 == 4 && !r.IsRefusal() }

func widensAllowList(from, to *ingress.Route) bool {
	isNew := func(subnet netip.Prefix) bool {
		covers := func(old netip.Prefix) bool { return old.Bits() <= subnet.Bits() && old.Contains(subnet.Addr()) }
		return !slices.ContainsFunc(from.Allow, covers)
	}
	return len(from.Allow) > 0 && (len(to.Allow) == 0 || slices.ContainsFunc(to.Allow, isNew))
}

// restoresPasswords reports whether both routes ask for a password, and to may accept one that from refuses.
func restoresPasswords(from, to *ingress.Route) bool {
	asksForPassword := from.BasicAuth != "" || len(from.Users) > 0
	hasOtherSecret := to.BasicAuth != "" && to.BasicAuth != from.BasicAuth
	isRemoved := func(user string) bool { return !slices.Contains(from.Users, user) }
	return asksForPassword && (hasOtherSecret || slices.ContainsFunc(to.Users, isRemoved))
}

type serviceRoute struct {
	service *state.Service
	route   *ingress.Route
}

// routeFor returns the route that gets a typical request for sample, or nil. s replaces its version in v.
func routeFor(v *state.View, s *state.Service, sample ingress.Route) *serviceRoute {
	for _, host := range []string{sample.Host, ingress.Wildcard(sample.Host), ingress.AnyHost} {
		if routes := routesOfHost(v, s, host); len(routes) > 0 {
			return routematch.Predict(routes, func(r *serviceRoute) *ingress.Route { return r.route }, sample)
		}
	}
	return nil
}

// routesOfHost lists those of s first, so that they win among routes that share a match by weight.
func routesOfHost(v *state.View, s *state.Service, host string) (routes []*serviceRoute) {
	add := func(service *state.Service) {
		for i := range service.ActiveRoutes {
			if r := &service.ActiveRoutes[i]; r.Host == host {
				routes = append(routes, &serviceRoute{service: service, route: r})
			}
		}
	}
	add(s)
	for other := range v.ServicesOfHost(host) {
		if other.ID != s.ID {
			add(other)
		}
	}
	return routes
}
