package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/api/routematch"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// wildcardWarnings names the routers of s whose requests the wildcard router of another stack refuses.
func wildcardWarnings(v *state.View, s *state.Service, routes []ingress.Route) (warnings []string) {
	owner := cmp.Or(s.Spec.Labels[stackspec.Label], s.ID)
	for _, r := range routes {
		wildcard := ingress.Wildcard(r.Host)
		if !r.IsRouter() || wildcard == "" || wildcard == r.Host {
			continue
		}
		guards := func(w ingress.Route) bool {
			overlaps := strings.HasPrefix(w.Path, r.Path) || strings.HasPrefix(r.Path, w.Path)
			return w.Host == wildcard && overlaps && w.GuardsSubdomains() && routematch.Outranks(&w, &r)
		}
		for other := range v.ServicesOfHost(wildcard) {
			isOwn := cmp.Or(other.Spec.Labels[stackspec.Label], other.ID) == owner
			if i := slices.IndexFunc(other.ActiveRoutes, guards); i >= 0 && !isOwn {
				w := other.ActiveRoutes[i]
				warnings = append(warnings, fmt.Sprintf("%s%s responds with 403, because a router of another stack restricts %s: to serve it, set a priority above %d",
					r.Host, max(r.Path, w.Path), wildcard, w.Priority))
			}
		}
	}
	return warnings
}
