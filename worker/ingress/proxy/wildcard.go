package proxy

import (
	"slices"

	"shoal/api/ingress"
	"shoal/core/routematch"
)

// linkWildcards gives each host the wildcard whose routers may restrict it.
func (ix *index) linkWildcards() {
	for name, h := range ix.hosts {
		if !h.isScanned { // it has no router
			continue
		}
		wildcard := ix.hosts[ingress.Wildcard(name)]
		if wildcard != nil && wildcard != h && slices.ContainsFunc(wildcard.routes, func(r *route) bool { return r.refusal != nil }) {
			h.wildcard = wildcard
			h.longestPath = max(h.longestPath, wildcard.longestPath)
		}
	}
}

// guarded returns the route that gets a request which both r and the route of a wildcard match. Either may be nil.
// Traefik orders routers by priority alone. Only a restriction does so here, and it takes no requests of another stack.
func guarded(r, wildcard *route) *route {
	switch {
	case r == nil, wildcard == nil, wildcard.refusal == nil, !routematch.Outranks(wildcard.Route, r.Route):
		return r
	case wildcard.owner != r.owner:
		return wildcard.refusal
	}
	return wildcard
}
