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

// lostProtections looks up a request for each route that the rollback of s removes or restores, as a proxy
// would before and after it, and reports where more clients get through.
func lostProtections(before, after *state.View, s *state.Service) (losses []state.LostProtection) {
	old := query.Deref(before.Service(s.ID))
	removed := withoutRoutes(old.ActiveRoutes, s.ActiveRoutes)
	restored := withoutRoutes(s.ActiveRoutes, old.ActiveRoutes)
	isInStack := func(r *serviceRoute) bool {
		return r != nil && r.service.Spec.Labels[stackspec.Label] == s.Spec.Labels[stackspec.Label]
	}
	for _, changed := range slices.Concat(removed, restored) {
		from := routeFor(before, &old, changed)
		to := routeFor(after, s, changed)
		if !isInStack(from) || !isInStack(to) {
			continue
		}
		if lost := describeLosses(from.route, to.route); len(lost) > 0 {
			message := fmt.Sprintf("service %s: the rollback %s of route %s: if that is not intended, protect the route again",
				to.service.Spec.Name, strings.Join(lost, " and "), changed.Match())
			losses = append(losses, state.LostProtection{Changed: changed.Match(), Open: to.route.Match(), Message: message})
		}
	}
	return distinctLosses(losses)
}

// RecordLostProtections adds what an automatic rollback removes to s, a copy of its result.
func RecordLostProtections(before, after *state.View, s *state.Service) {
	s.LostProtections = distinctLosses(slices.Concat(lostProtections(before, after, s), s.LostProtections))
}

func distinctLosses(losses []state.LostProtection) []state.LostProtection {
	slices.SortStableFunc(losses, func(a, b state.LostProtection) int { return strings.Compare(a.Message, b.Message) })
	return slices.CompactFunc(losses, func(a, b state.LostProtection) bool { return a.Message == b.Message })
}

// remainingLosses returns those of old whose routes s, its next version, neither restricts nor removes.
func remainingLosses(old, s *state.Service) (remaining []state.LostProtection) {
	for _, loss := range old.LostProtections {
		isOpen := func(r ingress.Route) bool { return r.Match() == loss.Open }
		protects := func(r ingress.Route) bool {
			isAsOpen := func(was ingress.Route) bool { return was.Match() == r.Match() && len(describeLosses(&r, &was)) == 0 }
			isAffected := isOpen(r) || r.Match() == loss.Changed
			return isAffected && r.Restricts() && !slices.ContainsFunc(old.ActiveRoutes, isAsOpen)
		}
		isRemoved := slices.ContainsFunc(old.ActiveRoutes, isOpen) && !slices.ContainsFunc(s.ActiveRoutes, isOpen)
		if !isRemoved && !slices.ContainsFunc(withoutRoutes(s.ActiveRoutes, old.ActiveRoutes), protects) {
			remaining = append(remaining, loss)
		}
	}
	return remaining
}

// describeLosses says how a route admits more clients than the one that it replaces.
func describeLosses(from, to *ingress.Route) (lost []string) {
	if reachesTasks := to.Port != 0; !reachesTasks {
		return nil
	}
	isClientError := from.Respond/100 == 4
	if isClientError && !from.IsRefusal() {
		lost = append(lost, fmt.Sprintf("removes the %d response", from.Respond))
	}
	if from.Authenticates() && !to.Authenticates() {
		lost = append(lost, "removes the authentication")
	}
	isNew := func(subnet netip.Prefix) bool {
		covers := func(old netip.Prefix) bool { return old.Bits() <= subnet.Bits() && old.Contains(subnet.Addr()) }
		return !slices.ContainsFunc(from.Allow, covers)
	}
	switch {
	case len(from.Allow) == 0:
	case len(to.Allow) == 0:
		lost = append(lost, "removes the allow list")
	case slices.ContainsFunc(to.Allow, isNew):
		lost = append(lost, "widens the allow list")
	}
	return lost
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
