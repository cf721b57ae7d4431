// Package routematch decides which route of a host gets a request. Proxies apply the rules, and managers use them
// to predict the effect of a change.
package routematch

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"shoal/api/ingress"
)

// Select returns the candidate that gets a request with a decoded path, or nil. The candidates are sorted by Precedence.
func Select[T any](candidates []*T, routeOf func(*T) *ingress.Route, path string, req *http.Request) (best *T) {
	for _, candidate := range candidates {
		r := routeOf(candidate)
		mayWin := best == nil || r.Priority > routeOf(best).Priority
		if !mayWin || !MatchesPath(r, path) || !Accepts(r, req) {
			continue
		}
		best = candidate
		if r.Priority == 0 {
			break
		}
	}
	return best
}

// Predict returns the candidate that gets a typical request for sample, or nil. Of equal candidates, the first wins.
func Predict[T any](candidates []*T, routeOf func(*T) *ingress.Route, sample ingress.Route) *T {
	req := &http.Request{Host: sample.Host, Method: sample.Method, Header: http.Header{}}
	for _, h := range sample.Headers {
		req.Header.Add(h.Name, h.Value)
	}
	path := sample.Path
	if !sample.Exact {
		path += `/\` // no route contains a backslash, so no exact or longer path matches
	}
	matching := slices.DeleteFunc(slices.Clone(candidates), func(c *T) bool { return !MatchesPath(routeOf(c), path) })
	slices.SortStableFunc(matching, func(a, b *T) int { return Precedence(routeOf(a), routeOf(b)) })
	return Select(matching, routeOf, path, req)
}

// Outranks reports whether Traefik would give the router of a wildcard host a request that r matches too.
func Outranks(wildcard, r *ingress.Route) bool {
	isOnlyForHTTP := wildcard.TLS == ingress.TLSOff && !wildcard.IsRefusal()
	servesHTTP := r.TLS == ingress.TLSOff || r.AllowHTTP
	return r.IsRouter() && wildcard.Priority >= r.Priority && (servesHTTP || !isOnlyForHTTP)
}

// MatchesPath reports whether a request for path meets the path of r.
func MatchesPath(r *ingress.Route, path string) bool {
	hasPrefix := strings.HasPrefix(path, r.Path) || r.IgnoreCase && HasPrefixFold(path, r.Path)
	switch {
	case !hasPrefix:
		return false
	case len(path) == len(r.Path), r.StringPrefix:
		return true
	}
	return !r.Exact && path[len(r.Path)] == '/'
}

// HasPrefixFold is strings.HasPrefix without regard to case.
func HasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

// Accepts reports whether a request has the method and the headers that a route requires.
func Accepts(r *ingress.Route, req *http.Request) bool {
	for _, h := range r.Headers {
		if !slices.Contains(req.Header[h.Name], h.Value) && (h.Name != "Host" || h.Value != req.Host) {
			return false
		}
	}
	return r.Method == "" || r.Method == req.Method
}

// Precedence is negative if a is tried before b. Ties are broken by name, so that all nodes agree.
func Precedence(a, b *ingress.Route) int {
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
