package proxy

import (
	"net/http"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/core/routematch"
)

func (x *exchange) findRoute() (status int) {
	sent, ok := parsePath(x.in.URL)
	if !ok || x.in.Method == http.MethodConnect {
		return http.StatusBadRequest
	}
	h := x.index.host(x.host)
	if h == nil {
		return http.StatusNotFound
	}
	merged := sent.merged()
	r := x.index.match(h, merged.decoded, x.in)
	if r == nil {
		return http.StatusNotFound
	}
	chosen := r.byWeight(x.in)
	lenient, isWhole := lenientPath(merged.decoded)
	// The application might serve a path of another route, without that route's restrictions.
	if isWhole && lenient != merged.decoded && outranks(x.index.match(h, lenient, x.in), r) {
		return http.StatusBadRequest
	}
	if !isWhole && (chosen.dependsOnPath() || chosen.Rewrite != "" || !x.index.servesAllOf(h, r, lenient, x.in)) {
		return http.StatusBadRequest
	}
	x.route = chosen
	x.path = merged
	keepsSlashes := !chosen.MergeSlashes && !chosen.dependsOnPath()
	if sent != merged && keepsSlashes && x.index.isUnambiguous(h, r, sent.decoded, x.in) {
		x.path = sent
	}
	if m := h.maintenance; m != nil && !contains(m.Allow, x.client) {
		x.maintenance = m
	}
	return http.StatusOK
}

// dependsOnPath reports whether something besides the match decides by the path, so that it must have only one reading.
func (r *route) dependsOnPath() bool {
	return r.ForwardAuth.Service != "" || len(r.RedirectPatterns)+len(r.RewritePatterns) > 0
}

// outranks accepts a nil other.
func outranks(other, r *route) bool {
	return other != nil && (precedence(other, r) < 0 || other.Priority > r.Priority)
}

// servesAllOf reports whether r gets the request whatever follows start in its path.
func (ix *index) servesAllOf(h *host, r *route, start string, req *http.Request) bool {
	competes := func(other *route) bool {
		return other != r && routematch.HasPrefixFold(other.Path, start) && routematch.Accepts(other.Route, req)
	}
	if h.wildcard != nil && slices.ContainsFunc(h.wildcard.routes, competes) {
		return false
	}
	return !r.Exact && ix.match(h, start, req) == r && !slices.ContainsFunc(h.routes, competes)
}

// isUnambiguous reports whether a path with repeated slashes belongs to r for applications that do not merge them.
// Some of those take the first segment after two leading slashes for a host.
func (ix *index) isUnambiguous(h *host, r *route, path string, req *http.Request) bool {
	mayLoseSegment := strings.HasPrefix(path, "//") && h.longestPath > 0
	return !mayLoseSegment && ix.match(h, path, req) == r
}

// match returns the route for a request with a decoded path, or nil.
func (ix *index) match(h *host, path string, req *http.Request) *route {
	if h.isScanned {
		r := routematch.Select(h.routes, func(r *route) *ingress.Route { return r.Route }, path, req)
		if h.wildcard != nil {
			return guarded(r, ix.match(h.wildcard, path, req))
		}
		return r
	}
	for end := len(path); end >= 0; end = strings.LastIndexByte(path[:min(end, h.longestPath+1)], '/') {
		for _, r := range ix.routes[location{h, path[:end]}] {
			if (!r.Exact || end == len(path)) && routematch.Accepts(r.Route, req) {
				return r
			}
		}
	}
	return nil
}

func precedence(a, b *route) int { return routematch.Precedence(a.Route, b.Route) }
