package proxy

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"shoal/api/ingress"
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
	keepsSlashes := x.index.KeepSlashes && !chosen.MergeSlashes && !chosen.dependsOnPath()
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
		return other != r && hasPrefixFold(other.Path, start) && other.accepts(req)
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
		return h.scan(path, req)
	}
	for end := len(path); end >= 0; end = strings.LastIndexByte(path[:min(end, h.longestPath+1)], '/') {
		for _, r := range ix.routes[location{h, path[:end]}] {
			if (!r.Exact || end == len(path)) && r.accepts(req) {
				return r
			}
		}
	}
	return nil
}

func (h *host) scan(path string, req *http.Request) (best *route) {
	for _, r := range h.routes {
		isCandidate := best == nil || r.Priority > best.Priority
		if !isCandidate || !r.matchesPath(path) || !r.accepts(req) {
			continue
		}
		best = r
		if r.Priority == 0 {
			break
		}
	}
	return best
}

func (r *route) matchesPath(path string) bool {
	hasPrefix := strings.HasPrefix(path, r.Path) || r.IgnoreCase && hasPrefixFold(path, r.Path)
	switch {
	case !hasPrefix:
		return false
	case len(path) == len(r.Path), r.StringPrefix:
		return true
	}
	return !r.Exact && path[len(r.Path)] == '/'
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

func (r *route) accepts(req *http.Request) bool {
	for _, h := range r.Headers {
		if !slices.Contains(req.Header[h.Name], h.Value) && (h.Name != "Host" || h.Value != req.Host) {
			return false
		}
	}
	return r.Method == "" || r.Method == req.Method
}

// precedence is negative if a is tried before b. Ties are broken by name, so that all nodes agree.
func precedence(a, b *route) int {
	bySpecificity := cmp.Or(trueFirst(a.Exact, b.Exact), len(b.Path)-len(a.Path), cmp.Compare(b.Method, a.Method), len(b.Headers)-len(a.Headers),
		trueFirst(!a.StringPrefix, !b.StringPrefix), trueFirst(!a.IgnoreCase, !b.IgnoreCase))
	byName := slices.CompareFunc(a.Headers, b.Headers, func(x, y ingress.Header) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.Value, y.Value))
	})
	return cmp.Or(bySpecificity, b.Priority-a.Priority, a.Order-b.Order, cmp.Compare(a.Path, b.Path), byName)
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
