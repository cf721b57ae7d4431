package control

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// GuardRounds is how often GuardRoutes can find work: once for the labels, and once for what they leave open.
const GuardRounds = 2

// GuardRoutes keeps an automatic rollback from admitting more clients than the failed version does. restored are
// copies of the services that it writes, with their active routes. It changes their labels and routes, which must
// then be activated again, and returns a warning for each route. Without a warning, it has changed nothing.
func GuardRoutes(before, after *state.View, restored ...*state.Service) (warnings []string) {
	var losses []protectionLoss
	for _, s := range restored {
		losses = append(losses, lostProtections(before, after, s)...)
	}
	indexOfOpen := func(loss protectionLoss) int {
		return slices.IndexFunc(restored, func(s *state.Service) bool { return s.ID == loss.to.service.ID })
	}
	hasKeptLabels := map[int]bool{}
	for _, loss := range losses {
		if i := indexOfOpen(loss); i >= 0 && !hasKeptLabels[i] {
			hasKeptLabels[i] = keepRouteLabels(restored[i], loss)
		}
	}
	for _, loss := range losses {
		i := indexOfOpen(loss)
		s := restored[max(i, 0)]
		switch {
		case i < 0: // the open route is not part of the rollback, and the old tasks of s may not serve the path
			refusal := loss.changed.Refusal(query.RefusedStatus)
			refusal.Optional = false
			putRoute(s, refusal)
		case !hasKeptLabels[i]:
			putRoute(s, loss.guard())
		}
		warnings = append(warnings, fmt.Sprintf("service %s: route %s keeps the restrictions of the failed version until its next deploy",
			s.Spec.Name, loss.changed.Match()))
	}
	return warnings
}

// keepRouteLabels gives s the labels of the failed version if the open route comes from its own, so that they stay as
// their author wrote them. It reports whether it has changed them.
func keepRouteLabels(s *state.Service, loss protectionLoss) bool {
	failed := loss.from.service
	isOpenRoute := func(r ingress.Route) bool { return r.Match() == loss.to.route.Match() }
	hasOtherPort := func(r ingress.Route) bool {
		return r.Port != 0 && !slices.ContainsFunc(s.ActiveRoutes, func(old ingress.Route) bool { return old.Port == r.Port })
	}
	if failed.ID != s.ID || slices.ContainsFunc(s.Routes, isOpenRoute) || slices.ContainsFunc(failed.ActiveRoutes, hasOtherPort) {
		return false
	}
	kept := query.RouteLabels(failed)
	isSame := maps.Equal(kept, query.RouteLabels(s)) && state.SameJSON(failed.RouteOptions, s.RouteOptions)
	if len(kept) == 0 || isSame {
		return false
	}
	labels := maps.Clone(s.Spec.Labels)
	for key := range query.RouteLabels(s) {
		delete(labels, key)
	}
	maps.Copy(kept, labels)
	s.Spec.Labels = kept
	s.RouteOptions = failed.RouteOptions
	return true
}

// putRoute gives s a route in place of one for the same requests. Unless that is in the setting, it becomes a label,
// because every deploy replaces those, while "docker stack deploy" leaves the setting as it is.
func putRoute(s *state.Service, route ingress.Route) {
	if slices.ContainsFunc(s.Routes, route.Replaces) {
		s.Routes = append(slices.DeleteFunc(slices.Clone(s.Routes), route.Replaces), route)
		return
	}
	labels := map[string]string{}
	maps.Copy(labels, s.Spec.Labels)
	labels[route.RollbackLabel()] = route.String()
	s.Spec.Labels = labels
}

// guard returns a route for the changed requests that leads to the restored version, with the restrictions of the failed one.
func (l protectionLoss) guard() ingress.Route {
	from := *l.from.route
	to := *l.to.route
	from.Use = nil // an active route includes those options
	to.Use = nil
	if refusesClients(&from) {
		return from.WithMatch(l.changed)
	}
	guard := to.WithMatch(l.changed)
	if to.Rewrite != "" {
		guard.Rewrite = path.Join(to.Rewrite, strings.TrimPrefix(guard.Path, to.Path))
	}
	if widensAllowList(&from, &to) {
		guard.Allow = from.Allow
	}
	if !to.Authenticates() {
		guard.ForwardAuth = from.ForwardAuth
		guard.AuthHeaders = from.AuthHeaders
		guard.AuthSignIn = from.AuthSignIn
	}
	if !to.Authenticates() && from.ClientCA != "" {
		guard.ClientCA = from.ClientCA
		guard.AllowHTTP = false
		if guard.TLS == ingress.TLSOff {
			guard.TLS = from.TLS
		}
	}
	if !to.Authenticates() || restoresPasswords(&from, &to) {
		guard.BasicAuth = from.BasicAuth
		guard.Users = from.Users
	}
	return guard
}

// guardService is GuardRoutes for the rollback of s alone.
func guardService(before, after *state.View, s *state.Service) (warnings []string) {
	for range GuardRounds {
		s.ActiveRoutes, _, _ = query.WantedRoutes(after, s) // admission reports the error, and activates them
		found := GuardRoutes(before, after, s)
		if len(found) == 0 {
			break
		}
		warnings = append(warnings, found...)
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
