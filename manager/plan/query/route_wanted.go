package query

import (
	"cmp"
	"fmt"
	"slices"

	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// RefusedStatus is the response of a route that cannot be served as it was written.
const RefusedStatus = 403

// WantedRoutes returns the routes in the setting and the labels of s with their shared options, and why other labels give none.
// Those of the setting are returned with an error too. One whose shared options fail refuses all requests.
func WantedRoutes(v *state.View, s *state.Service) (routes []ingress.Route, skipped []string, err error) {
	shared := slices.Concat(s.RouteOptions, v.RouteSettings().Shared)
	routes, skipped, err = declaredRoutes(v, s, shared)
	for i, r := range routes {
		merged, invalid := withShared(r, shared)
		switch {
		case invalid == nil:
			routes[i] = merged.WithDefaultAccess()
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
	routes, _, _ := declaredRoutes(v, s, s.RouteOptions)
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
func declaredRoutes(v *state.View, s *state.Service, shared []ingress.SharedOptions) (routes []ingress.Route, skipped []string, err error) {
	if s.OneOff != nil {
		return nil, nil, nil
	}
	routes = slices.Clone(s.Routes)
	labeled, err := ingress.FromLabels(s.Spec.Labels)
	if err != nil {
		_, before := ingress.FromLabels(Deref(v.Service(s.ID)).Spec.Labels)
		if before == nil {
			return routes, nil, apierr.Invalid("%v", err)
		}
		skipped = append(skipped, err.Error()) // an earlier release accepted it
	}
	if v.RouteSettings().TraefikLabels {
		translated, warnings := traefikRoutes(v, s, shared)
		labeled = append(labeled, withoutConverted(keepingHTTP(v, s, translated, shared), s)...)
		skipped = append(skipped, warnings...)
	}
	return append(routes, withRollbackRoutes(s, labeled)...), skipped, nil
}

// withRollbackRoutes puts the routes that a rollback has kept in place of those of other labels. They yield to the setting,
// which is newer.
func withRollbackRoutes(s *state.Service, labeled []ingress.Route) []ingress.Route {
	kept, _ := ingress.FromRollbackLabels(s.Spec.Labels) // FromLabels reports the error
	for _, r := range kept {
		labeled = slices.DeleteFunc(labeled, r.Replaces)
		if !slices.ContainsFunc(s.Routes, r.Replaces) {
			labeled = append(labeled, r)
		}
	}
	return labeled
}
