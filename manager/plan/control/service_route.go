package control

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// activateRoutes stores the routes that are in effect. Labels become routes only here, so that one from an
// earlier release cannot take a host without these checks.
func (a *admission) activateRoutes() error {
	active, err := a.admitRoutes(a.view, a.old)
	if err != nil {
		return apierr.At(routeField(&a.Service), err)
	}
	a.ActiveRoutes = active
	return nil
}

// admitRoutes returns the routes that become active with the proposal.
func (p *Proposal) admitRoutes(v *state.View, old *state.Service) ([]ingress.Route, error) {
	wanted, _, err := query.WantedRoutes(v, &p.Service)
	if err != nil && !p.Automatic {
		return nil, err
	}
	var skippable []ingress.Route
	switch {
	case p.Automatic:
		skippable = wanted
	case p.keepsSkipped:
		before, _, _ := query.WantedRoutes(v, old) // the proposal may correct the error
		skippable = withoutRoutes(before, old.ActiveRoutes)
	}
	active, _, err := selectRoutes(v, &p.Service, wanted, skippable)
	return active, err
}

func hasRoute(routes []ingress.Route, r ingress.Route) bool {
	return slices.ContainsFunc(routes, func(o ingress.Route) bool { return o.Host == r.Host && state.SameJSON(o, r) })
}

func withoutRoutes(routes, others []ingress.Route) []ingress.Route {
	return slices.DeleteFunc(slices.Clone(routes), func(r ingress.Route) bool { return hasRoute(others, r) })
}

// SkippedRoutes says why a stored service lacks routes that it asks for.
func SkippedRoutes(v *state.View, s *state.Service) []string {
	wanted, skipped, _ := query.WantedRoutes(v, s) // after an error, the service has kept its routes
	return slices.Concat(skipped, inactiveRoutes(v, s, wanted), wildcardWarnings(v, s, s.ActiveRoutes))
}

func wildcardWarnings(v *state.View, s *state.Service, routes []ingress.Route) (warnings []string) {
	for _, r := range routes {
		if text, _ := query.WildcardRefusal(v, s, r); text != "" {
			warnings = append(warnings, text)
		}
	}
	return warnings
}

func inactiveRoutes(v *state.View, s *state.Service, wanted []ingress.Route) []string {
	possible, reasons, _ := selectRoutes(v, s, wanted, withoutRoutes(wanted, s.ActiveRoutes)) // an error is about an active route
	for _, r := range withoutRoutes(possible, s.ActiveRoutes) {
		reasons = append(reasons, fmt.Sprintf(`route %s is not active yet: run "shoal service update %s"`, r.Match(), s.Spec.Name))
	}
	return reasons
}

// checkProxyPorts refuses a published port on which the proxies listen.
func (a *admission) checkProxyPorts() error {
	port := ProxyPortOf(a.view, &a.Service)
	if port == 0 {
		return nil
	}
	for other := range a.view.ServicesRouted() {
		if other.ID != a.ID {
			err := apierr.Conflict("port %d is in use by the ingress proxy: give the service a route instead, or publish another port", port)
			return apierr.At("EndpointSpec.Ports", err)
		}
	}
	return nil
}

// ProxyPortOf returns a port of the proxies that s publishes on all nodes, or 0.
func ProxyPortOf(v *state.View, s *state.Service) uint32 {
	for _, p := range s.Endpoint.Ports {
		if p.Protocol == swarm.PortConfigProtocolTCP && p.PublishMode != swarm.PortConfigPublishModeHost &&
			slices.Contains(proxyPorts(v), p.PublishedPort) {
			return p.PublishedPort
		}
	}
	return 0
}

func proxyPorts(v *state.View) []uint32 {
	settings := v.RouteSettings()
	return []uint32{uint32(settings.HTTPPort), uint32(settings.HTTPSPort)}
}

// ResolveRoutes returns the routes that s would have, and why others are left out.
func ResolveRoutes(v *state.View, s *state.Service) (active []ingress.Route, skipped []string, err error) {
	wanted, skipped, err := query.WantedRoutes(v, s)
	if err != nil {
		return nil, skipped, err
	}
	active, reasons, err := selectRoutes(v, s, wanted, nil)
	return active, append(skipped, reasons...), err
}

// selectRoutes returns the wanted routes that s can have. It fails for any other that is neither optional nor skippable.
func selectRoutes(v *state.View, s *state.Service, wanted, skippable []ingress.Route) (active []ingress.Route, skipped []string, err error) {
	if len(wanted) == 0 {
		return nil, nil, nil
	}
	obstacle := cmp.Or(checkRoutable(v, s), checkPortsFree(v, s))
	check := func(r ingress.Route) error {
		return cmp.Or(obstacle, checkUnique(v, s, r, active), checkEncryption(v, s, r), checkRouteValues(v, r), checkDNSProvider(v, r))
	}
	exposed := map[string]bool{} // hosts on which another route would serve a path without its restriction
	for _, r := range wanted {
		err := check(r)
		if err == nil {
			active = append(active, r)
			continue
		}
		refusal := r.Refusal(query.RefusedStatus)
		switch {
		case !r.Optional && !hasRoute(skippable, r):
			return nil, nil, apierr.Invalid("invalid route %s: %v", r.Match(), err)
		case (r.Optional || r.Restricts()) && check(refusal) == nil:
			active = append(active, refusal)
			skipped = append(skipped, fmt.Sprintf("route %s is skipped, and responds with 403: %v", r.Match(), err))
		case r.Restricts():
			exposed[r.Host] = true
			skipped = append(skipped, fmt.Sprintf("route %s restricts access, so all routes for its host are skipped: %v", r.Match(), err))
		default:
			skipped = append(skipped, fmt.Sprintf("route %s is skipped: %v", r.Match(), err))
		}
	}
	active = slices.DeleteFunc(active, func(r ingress.Route) bool { return exposed[r.Host] })
	return append([]ingress.Route(nil), active...), skipped, nil // empty becomes nil, as it is stored
}

// RouteWarnings says which routes of s would not work yet.
func RouteWarnings(v *state.View, s *state.Service) []string {
	active, warnings, _ := ResolveRoutes(v, s) // admission reports the error
	for _, r := range active {
		if pending := query.PendingCertificate(v, r); pending != "" && !slices.Contains(warnings, pending) {
			warnings = append(warnings, pending)
		}
	}
	warnings = append(warnings, blockedRouteWarnings(v, s, active)...)
	warnings = append(warnings, chainWarnings(v, active)...)
	warnings = append(warnings, wildcardWarnings(v, s, active)...)
	warnings = append(warnings, labelWarnings(s)...)
	warnings = append(warnings, query.ConversionWarnings(v, s, active)...)
	if selectsCanary(active) && v.UpdateStrategy(s) == (rollout.Strategy{}) {
		warnings = append(warnings, "canary_header and canary_cookie have no effect without a canary or blue-green strategy")
	}
	if len(active) == 0 && hasUnreadTraefikLabels(v, s) {
		warnings = append(warnings, `Traefik's labels create no routes: unless you run Traefik, run "shoal route settings --traefik-labels", first with --dry-run`)
	}
	for i := range warnings {
		warnings[i] = "service " + s.Spec.Name + ": " + warnings[i]
	}
	return warnings
}

func selectsCanary(routes []ingress.Route) bool {
	return slices.ContainsFunc(routes, func(r ingress.Route) bool { return r.CanaryHeader.Name+r.CanaryCookie.Name != "" })
}

// labelWarnings names the labels that have less effect than their author may expect.
func labelWarnings(s *state.Service) (warnings []string) {
	if routes, err := ingress.FromLabels(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Labels); err != nil || len(routes) > 0 {
		warnings = append(warnings, "the container label "+ingress.Label+" has no effect: use x-route, or move it to deploy.labels")
	}
	return warnings
}

// hasUnreadTraefikLabels reports whether s has routers that neither shoal nor a Traefik service reads.
func hasUnreadTraefikLabels(v *state.View, s *state.Service) bool {
	if v.RouteSettings().TraefikLabels || !query.HasTraefikRouters(s) {
		return false
	}
	runsTraefik := func(o *state.Service) bool {
		name, _, _ := strings.Cut(path.Base(query.Deref(o.Spec.TaskTemplate.ContainerSpec).Image), ":")
		return strings.Contains(name, "traefik")
	}
	return !runsTraefik(s) && !slices.ContainsFunc(slices.Collect(v.Services()), runsTraefik)
}
