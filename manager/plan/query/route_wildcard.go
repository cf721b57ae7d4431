package query

import (
	"cmp"
	"fmt"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/core/routematch"
	"shoal/raftstore/state"
)

// WildcardRefusal says which requests for a router of s the wildcard router of another stack refuses, or returns "".
// v must not be filtered.
func WildcardRefusal(v *state.View, s *state.Service, r ingress.Route) (text string, isComplete bool) {
	wildcard := ingress.Wildcard(r.Host)
	if !r.IsRouter() || wildcard == "" || wildcard == r.Host {
		return "", false
	}
	ownerOf := func(s *state.Service) string { return cmp.Or(s.Spec.Labels[stackspec.Label], s.ID) }
	for other := range v.ServicesOfHost(wildcard) {
		for _, w := range other.ActiveRoutes {
			covers := routematch.MatchesPath(&w, r.Path)
			overlaps := covers || routematch.MatchesPath(&r, w.Path)
			guards := w.Host == wildcard && w.GuardsSubdomains() && routematch.Outranks(&w, &r)
			if !overlaps || !guards || ownerOf(other) == ownerOf(s) {
				continue
			}
			text = fmt.Sprintf("%s%s responds with 403, because a router of another stack restricts %s: to serve it, set a priority above %d",
				r.Host, max(r.Path, w.Path), wildcard, w.Priority)
			if hasConditions := w.Exact || w.Method != "" || len(w.Headers) > 0; covers && !hasConditions {
				return text, true
			}
		}
	}
	return text, false
}
