package traefik

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"shoal/api/ingress"
)

const advice = "correct its labels, or replace them with x-route or the label " + ingress.Label

// combine returns one route for each match. Traefik has separate routers for HTTP and HTTPS, while a route has both.
func (t *translator) combine(all []candidate) (routes []ingress.Route) {
	var candidates []candidate
	known := slices.Concat(all, t.peerCandidates())
	for _, c := range all {
		switch {
		case c.isHTTPOnly && c.toHTTPS && !servesHTTP(known, c.Host): // routes redirect anyway
		case c.Host == "":
			t.warn(c.router, "gets no route for a part of its rule: %v; %s", c.err, advice)
			candidates = append(candidates, onOtherHosts(c, known)...)
		default:
			candidates = append(candidates, c)
		}
	}
	for i, c := range candidates {
		if c.isHTTPOnly && c.toHTTPS {
			candidates[i].err = cmp.Or(c.err, errors.New("it redirects to HTTPS, for which there is no router with the same rule"))
		}
		if candidates[i].err != nil {
			candidates[i].Route = refusal(c.Route)
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.schemeRank(), b.schemeRank()), b.Priority-a.Priority)
	})
	for _, c := range candidates {
		routes = t.add(routes, c)
	}
	return routes
}

func (c *candidate) schemeRank() int {
	if c.isHTTPOnly {
		return 1
	}
	return 0
}

// servesHTTP reports whether a router forwards plain HTTP for a host, or with "" for any.
func servesHTTP(all []candidate, host string) bool {
	return slices.ContainsFunc(all, func(c candidate) bool { return c.isHTTPOnly && !c.toHTTPS && (host == "" || c.Host == host) })
}

// onOtherHosts returns a candidate without a host for each host of the other routers, whose requests it may have matched.
func onOtherHosts(c candidate, all []candidate) (copies []candidate) {
	for _, other := range all {
		isOutranked := other.Host != "" && other.router != c.router && other.Priority <= c.Priority
		matchesHost := c.hostPattern == nil || c.hostPattern.MatchString(other.Host)
		if isOutranked && matchesHost && c.sharesEntryPoint(other) {
			c.Host = other.Host
			copies = append(copies, c)
		}
	}
	return copies
}

// sharesEntryPoint reports whether both may get the same requests. An entry point of any name may be the public one,
// except that of Traefik's dashboard.
func (c *candidate) sharesEntryPoint(other candidate) bool {
	switch {
	case !c.isPrivate:
		return !other.isPrivate && (!c.isHTTPOnly || other.isHTTPOnly)
	case len(other.entryPoints) == 0:
		return !slices.Equal(c.entryPoints, []string{"traefik"})
	}
	return slices.ContainsFunc(c.entryPoints, func(name string) bool { return slices.Contains(other.entryPoints, name) })
}

// refusal drops the conditions that are invalid.
func refusal(r ingress.Route) ingress.Route {
	refused, err := r.Refusal(http.StatusForbidden).Canonical()
	if err != nil {
		return ingress.Route{Host: r.Host, Priority: r.Priority}.Refusal(http.StatusForbidden)
	}
	return refused
}

// add needs the routers for HTTPS first, and among those the highest priority first.
func (t *translator) add(routes []ingress.Route, c candidate) []ingress.Route {
	i := slices.IndexFunc(routes, func(r ingress.Route) bool { return r.Match() == c.Match() })
	if i < 0 {
		if c.err != nil {
			t.warn(c.router, "responds with 403 to %s: %v; %s", c.Match(), c.err, advice)
		}
		return append(routes, c.Route)
	}
	twin := c.Route
	twin.TLS = routes[i].TLS
	twin.DNSChallenge = routes[i].DNSChallenge
	twin.TLSSecret = routes[i].TLSSecret
	twin.KeySecret = routes[i].KeySecret
	twin.Priority = routes[i].Priority
	twin.RateGroup = routes[i].RateGroup
	isSame := twin.String() == routes[i].String()
	switch {
	case c.isHTTPOnly && c.toHTTPS:
	case isSame:
		routes[i].AllowHTTP = c.isHTTPOnly && routes[i].TLS != ingress.TLSOff
	case c.isHTTPOnly && routes[i].TLS != ingress.TLSOff:
		t.warn(c.router, "gets no route, because it differs from the router for HTTPS: %s redirects HTTP instead", c.Match())
	default:
		t.warn(c.router, "gets no route, because another router takes precedence for %s", c.Match())
	}
	return routes
}
