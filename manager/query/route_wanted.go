package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/traefiklabel"
	"shoal/manager/internal/traefik"
	"shoal/raftstore/state"
)

// RefusedStatus is the response of a route that cannot be served as it was written.
const RefusedStatus = 403

// WantedRoutes returns the routes in the setting and the labels of s with their shared options, and why other labels give none.
// Those of the setting are returned with an error too. One whose shared options fail refuses all requests.
func WantedRoutes(v *state.View, s *state.Service) (routes []ingress.Route, skipped []string, err error) {
	routes, skipped, err = declaredRoutes(v, s)
	shared := slices.Concat(s.RouteOptions, v.RouteSettings().Shared)
	for i, r := range routes {
		merged, invalid := withShared(r, shared)
		switch {
		case invalid == nil:
			routes[i] = merged
			continue
		case r.Optional:
			skipped = append(skipped, fmt.Sprintf("route %s responds with 403: %v", r.Match(), invalid))
		default:
			err = cmp.Or(err, apierr.Invalid("invalid route %s: %v", r.Match(), invalid))
		}
		routes[i] = r.Refusal(RefusedStatus)
	}
	routes, errPreview := withPreview(v, s, routes)
	return routes, skipped, cmp.Or(err, errPreview)
}

// OwnRoutes is WantedRoutes without the cluster's shared options: what the author of s has chosen, and role checks apply to.
func OwnRoutes(v *state.View, s *state.Service) []ingress.Route {
	routes, _, _ := declaredRoutes(v, s)
	for i, r := range routes {
		for _, name := range r.Use {
			if options, found := ingress.FindShared(s.RouteOptions, name); found {
				routes[i], _ = routes[i].With(options) // WantedRoutes has the same conflict, and reports it
			}
		}
	}
	if Deref(v.UpdateStrategy(s).BlueGreen).Preview == "" {
		return routes
	}
	wanted, _, _ := WantedRoutes(v, s) // whether a preview is valid depends on all options
	for _, r := range wanted {
		if r.Preview { // only its match is new
			preview := r.Refusal(RefusedStatus)
			preview.Weight = r.Weight
			routes = append(routes, preview)
		}
	}
	return routes
}

// withShared adds the options that a route uses. The first in the list that has a name counts.
func withShared(r ingress.Route, shared []ingress.SharedOptions) (ingress.Route, error) {
	if len(r.Use) == 0 {
		return r, nil
	}
	for _, name := range r.Use {
		options, found := ingress.FindShared(shared, name)
		if !found {
			return r, fmt.Errorf(`there are no shared options %s: add them to x-route-options, or see "shoal route options set --help"`, name)
		}
		merged, err := r.With(options)
		if err != nil {
			return r, fmt.Errorf("with the shared options %s: %w", name, err)
		}
		r = merged
	}
	return r.Canonical()
}

// declaredRoutes returns a new slice.
func declaredRoutes(v *state.View, s *state.Service) (routes []ingress.Route, skipped []string, err error) {
	if s.OneOff != nil {
		return nil, nil, nil
	}
	routes = slices.Clone(s.Routes)
	labeled, err := ingress.FromLabels(s.Spec.Labels)
	if (err != nil || len(labeled) > 0) && !v.HasLevel(state.LevelRoutes) {
		return routes, []string{`the label shoal.route has no effect: run "shoal cluster finalize", then update the service`}, nil
	}
	if err != nil {
		_, before := ingress.FromLabels(Deref(v.Service(s.ID)).Spec.Labels)
		if before == nil {
			return routes, nil, apierr.Invalid("%v", err)
		}
		skipped = append(skipped, err.Error()) // an earlier release accepted it
	}
	if settings := v.RouteSettings(); settings.TraefikLabels {
		translated, warnings := TraefikRoutes(s, settings.TraefikMode)
		labeled = append(labeled, translated...)
		skipped = append(skipped, warnings...)
	}
	return append(routes, labeled...), skipped, nil
}

// TraefikRoutes returns the routes for Traefik's labels on a service, or else on its containers.
func TraefikRoutes(s *state.Service, mode ingress.TraefikMode) (routes []ingress.Route, warnings []string) {
	if mode != ingress.TraefikFull {
		return ingress.FromTraefik(s.Spec.Labels)
	}
	source := traefik.Source{Labels: s.Spec.Labels, Stack: s.Spec.Labels[stackspec.Label]}
	if !traefiklabel.Present(source.Labels) {
		source.Labels = Deref(s.Spec.TaskTemplate.ContainerSpec).Labels
	}
	if ports := Deref(s.Spec.EndpointSpec).Ports; len(ports) == 1 && ports[0].Protocol != swarm.PortConfigProtocolUDP {
		source.Port = uint16(ports[0].TargetPort)
	}
	return traefik.Translate(source)
}
