package proxy

import (
	"cmp"
	"crypto/tls"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

// index is a Table prepared for lookups. Pools and parsed credentials pass from one index to the next.
type index struct {
	assignment.Ingress
	hosts        map[string]*host
	routes       map[location][]*route // by precedence
	pools        map[string]*pool      // by service ID
	certificates map[certificateKeys]*certificate
	userFiles    map[string]*userFile // by secret, or by their text
	clientCAs    map[string]*clientCA // by secret
	regexps      map[string]*regexp.Regexp
	problems     []string
	services     []Service
	source       netip.Addr
	allExcluded  bool // see onlyExcluded
}

type host struct {
	certificate *tls.Certificate
	acme        bool // the proxy responds to its HTTP-01 challenges
	longestPath int
	routes      []*route // without those in route.shared
	// isScanned means that a route cannot be looked up by its path. Then routes are sorted by precedence.
	isScanned   bool
	clientCAs   []*clientCA
	maintenance *ingress.Maintenance
	wildcard    *host // is set if it has a route that guards this host
}

type location struct {
	host *host
	path string
}

type route struct {
	*ingress.Route
	service string // name
	owner   string // its stack, or else the ID of its service
	pool    *pool
	shared  []*route // further weighted routes with the same match

	users    *userFile
	clientCA *clientCA
	pages    map[string][]byte // by config

	auth                *route // leads to the tasks of ForwardAuth; nil: there are none
	redirects, rewrites []pattern
	refusal             *route // is set if it GuardsSubdomains, and replaces it on those of other stacks

	outcomes *routeOutcomes
	rate     rateScope

	formerPort uint16 // for tasks that refuse Port during an update; 0: none
}

func newIndex(t Table) *index {
	n := len(t.Services)
	t.Settings = t.Settings.WithDefaults()
	return &index{
		Ingress: t.Ingress, hosts: make(map[string]*host, n), routes: make(map[location][]*route, n), pools: make(map[string]*pool, n),
		certificates: make(map[certificateKeys]*certificate, len(t.Credentials)), userFiles: map[string]*userFile{},
		clientCAs: map[string]*clientCA{}, regexps: map[string]*regexp.Regexp{},
		services: t.Services, source: t.Source, allExcluded: onlyExcluded(t.Services...),
	}
}

func (ix *index) add(r *route, cert *tls.Certificate) {
	h := ix.hosts[r.Host]
	if h == nil {
		h = &host{}
		ix.hosts[r.Host] = h
	}
	h.certificate = cmp.Or(h.certificate, cert)
	h.acme = h.acme || r.Managed() && r.TLS == ingress.TLSAuto && !r.NeedsDNSChallenge()
	h.longestPath = max(h.longestPath, len(r.Path))
	h.isScanned = h.isScanned || r.StringPrefix || r.IgnoreCase || r.Priority != 0
	if r.clientCA != nil && !slices.Contains(h.clientCAs, r.clientCA) {
		h.clientCAs = append(h.clientCAs, r.clientCA)
	}

	at := location{h, r.Path}
	routes := ix.routes[at]
	i, found := slices.BinarySearchFunc(routes, r, precedence)
	switch {
	case !found:
		ix.routes[at] = slices.Insert(routes, i, r)
		h.routes = append(h.routes, r)
	case r.Weight > 0:
		routes[i].shared = append(routes[i].shared, r)
	}
}

// finish prepares what needs all routes to be known.
func (ix *index) finish(old *index) {
	for _, h := range ix.hosts {
		if h.isScanned {
			slices.SortFunc(h.routes, precedence)
		}
		for _, first := range h.routes {
			ix.prepare(first, old)
			for _, r := range first.shared {
				ix.prepare(r, old)
			}
		}
	}
	ix.linkWildcards()
	for i, m := range ix.Maintenance {
		if h := ix.hosts[m.Host]; h != nil {
			h.maintenance = &ix.Maintenance[i]
		}
	}
}

func (ix *index) prepare(r *route, old *index) {
	r.redirects = ix.compile(r.RedirectPatterns, old)
	r.rewrites = ix.compile(r.RewritePatterns, old)
	if r.ForwardAuth.Service != "" {
		r.auth = ix.authRoute(r.ForwardAuth)
	}
	if r.GuardsSubdomains() {
		r.refusal = &route{Route: new(r.Refusal(http.StatusForbidden)), service: r.service, pool: r.pool, outcomes: r.outcomes}
	}
}

func hostName(authority string) string {
	return strings.ToLower(strings.TrimSuffix((&url.URL{Host: authority}).Hostname(), "."))
}

// host returns the only host whose routes apply to a name, or nil. A wildcard may belong to another stack.
func (ix *index) host(name string) *host {
	if h := ix.hosts[name]; h != nil {
		return h
	}
	return cmp.Or(ix.hosts[ingress.Wildcard(name)], ix.hosts[ingress.AnyHost])
}

// byWeight chooses among the routes that share r's match and can respond. A sticky client keeps its service.
func (r *route) byWeight(req *http.Request) *route {
	if len(r.shared) == 0 {
		return r
	}
	chosen, total := r, 0
	for _, candidate := range append([]*route{r}, r.shared...) {
		available, pinned := candidate.pool.available(candidate.choice(req))
		if pinned {
			return candidate
		}
		if candidate.Weight > 0 && (available || candidate.Port == 0) {
			total += candidate.Weight
			if rand.N(total) < candidate.Weight {
				chosen = candidate
			}
		}
	}
	return chosen
}

func (r *route) choice(req *http.Request) choice {
	return choice{port: r.Port, cookie: r.cookie(req), preview: r.Preview || r.selectsCanary(req), draw: rand.N(100)}
}

func (r *route) selectsCanary(req *http.Request) bool {
	if h := r.CanaryHeader; h.Name != "" && slices.Contains(req.Header[h.Name], h.Value) {
		return true
	}
	isSelector := func(c *http.Cookie) bool { return c.Value == r.CanaryCookie.Value }
	return r.CanaryCookie.Name != "" && slices.ContainsFunc(req.CookiesNamed(r.CanaryCookie.Name), isSelector)
}

// cookie returns the value of the sticky cookie, or "".
func (r *route) cookie(req *http.Request) string {
	if !r.Sticky {
		return ""
	}
	cookie, err := req.Cookie(r.pool.cookieName)
	if err != nil {
		return ""
	}
	return cookie.Value
}

func (ix *index) trusts(addr netip.Addr) bool { return contains(ix.Settings.TrustedProxies, addr) }

func contains(subnets []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(subnets, func(subnet netip.Prefix) bool { return subnet.Contains(addr) })
}
