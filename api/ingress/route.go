// Package ingress defines HTTP routes, the cluster's settings for them, and what nodes report of their proxies.
package ingress

import (
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Route sends the requests that match it to a service, or redirects them.
type Route struct {
	// Host is a name in lower case, "*.DOMAIN" for one further label, or AnyHost.
	Host string
	// Path is a prefix of whole segments without a trailing slash, or with Exact the whole path. It is not percent-encoded.
	Path    string   `json:",omitempty"`
	Exact   bool     `json:",omitempty"`
	Method  string   `json:",omitempty"`
	Headers []Header `json:",omitempty"` // all must have these values
	// StringPrefix makes Path match within a segment too, and keeps its trailing slash.
	StringPrefix bool `json:",omitempty"`
	IgnoreCase   bool `json:",omitempty"` // of Path
	// Priority decides among the matching routes that have one, if the most specific route has one. The highest wins.
	Priority int `json:",omitempty"`
	// Order decides among equally specific routes. The lowest wins.
	Order int `json:",omitempty"`

	Port     uint16   `json:",omitempty"` // of the container; 0 with Redirect or Respond
	Protocol Protocol `json:",omitempty"`
	// Weight shares requests among routes with the same match, which all need one.
	Weight int `json:",omitempty"`
	// Rewrite replaces the part of the path that matched. "/" strips it.
	Rewrite string `json:",omitempty"`
	// Redirect is an absolute URL or path. The query and the rest of the path after Path are appended.
	Redirect     string `json:",omitempty"`
	RedirectCode int    `json:",omitempty"` // 0: 308
	// Respond is a status that the proxy sends instead of forwarding the request.
	Respond int `json:",omitempty"`
	// RedirectPatterns apply to the whole URL, and the first that changes it wins.
	RedirectPatterns []Pattern `json:",omitempty"`
	// RewritePatterns apply to the escaped path, one after the other, after Rewrite.
	RewritePatterns []Pattern `json:",omitempty"`
	MergeSlashes    bool      `json:",omitempty"`

	TLS TLSMode `json:",omitempty"`
	// DNSChallenge orders the certificate of TLSAuto with DNS-01, as for a wildcard.
	DNSChallenge bool `json:",omitempty"`
	// ClientCA is a secret with the authorities whose client certificates are accepted.
	ClientCA string `json:",omitempty"`
	// TLSSecret has the certificate chain in PEM, and the key unless KeySecret has it.
	TLSSecret string `json:",omitempty"`
	KeySecret string `json:",omitempty"`
	// AllowHTTP serves plain HTTP too, instead of redirecting it to HTTPS.
	AllowHTTP bool `json:",omitempty"`
	// Plaintext accepts unencrypted traffic between nodes for a service on an encrypted network.
	Plaintext bool `json:",omitempty"`

	Allow []netip.Prefix `json:",omitempty"` // of clients; none: all
	// BasicAuth is a secret that ParseUsers accepts.
	BasicAuth string `json:",omitempty"`
	// Users are lines of such a secret, as Traefik's labels have them.
	Users []string `json:",omitempty"`
	// ForwardAuth decides on each request. AuthHeaders are copied from its response to the request.
	ForwardAuth AuthService `json:",omitzero"`
	AuthHeaders []string    `json:",omitempty"`
	// AuthSignIn is the URL or path to which a 401 of ForwardAuth redirects.
	AuthSignIn string `json:",omitempty"`
	// RateLimit applies to each client on each node. Burst 0 allows all requests of a period at once.
	RateLimit Rate `json:",omitzero"`
	Burst     int  `json:",omitempty"`
	// RateGroup joins the counts of the stack's routes that have the same name and limit.
	RateGroup string `json:",omitempty"`
	CORS      CORS   `json:",omitzero"`

	// SetHeaders and ResponseHeaders replace headers. An empty value removes one.
	SetHeaders      []Header `json:",omitempty"`
	ResponseHeaders []Header `json:",omitempty"`
	// AddHeaders and AddResponseHeaders keep the values that a header has.
	AddHeaders         []Header `json:",omitempty"`
	AddResponseHeaders []Header `json:",omitempty"`
	Sticky             bool     `json:",omitempty"`
	// CanaryHeader and CanaryCookie select the new tasks of a canary or blue-green update.
	CanaryHeader Header `json:",omitzero"`
	CanaryCookie Header `json:",omitzero"`
	Compress     bool   `json:",omitempty"`
	// Buffer reads the whole request before a task gets it.
	Buffer     bool        `json:",omitempty"`
	ErrorPages []ErrorPage `json:",omitempty"`
	// Timeout limits the wait for the response header; 0: no limit.
	Timeout time.Duration `json:",omitempty"`
	MaxBody int64         `json:",omitempty"` // bytes; 0: no limit
	// PortCheck applies to tasks without a readiness probe.
	PortCheck PortCheck `json:",omitempty"`

	// Use names SharedOptions. A route that is in effect already includes them.
	Use []string `json:",omitempty"`

	// Preview prefers the new tasks of a blue-green update before its switch. Managers derive such routes from the strategy.
	Preview bool `json:",omitempty"`
	// Optional leaves the route out, with a warning, if the cluster cannot accept it. Routes from other formats have it.
	Optional bool `json:",omitempty"`
	// Hidden keeps all routes of the service from the proxies. Only the cluster's own checks request them. Clones have such routes.
	Hidden bool `json:",omitempty" level:"6"`
}

// AreServed reports whether the proxies get the routes of a service.
func AreServed(routes []Route) bool {
	return len(routes) > 0 && !slices.ContainsFunc(routes, func(r Route) bool { return r.Hidden })
}

// Header is an HTTP header with a canonical name.
type Header struct{ Name, Value string }

// AnyHost matches the requests whose host has no routes of its own.
const AnyHost = "*"

// Protocol is what the proxy speaks to tasks.
type Protocol string

// The protocols.
const (
	HTTP  Protocol = ""
	H2C   Protocol = "h2c"
	HTTPS Protocol = "https" // the task's certificate is not verified
)

// TLSMode is where the certificate of a route comes from.
type TLSMode string

// The modes. A route with TLSSecret has TLSAuto.
const (
	TLSAuto     TLSMode = ""
	TLSInternal TLSMode = "internal"
	TLSOff      TLSMode = "off"
)

// Managed reports whether the cluster obtains the route's certificate.
func (r Route) Managed() bool { return r.TLS != TLSOff && r.TLSSecret == "" && !r.Hidden }

// NeedsDNSChallenge reports whether the route's certificate is ordered with DNS-01.
func (r Route) NeedsDNSChallenge() bool {
	usesACME := r.Managed() && r.TLS == TLSAuto
	return usesACME && (r.DNSChallenge || strings.HasPrefix(r.Host, "*"))
}

// Restricts reports whether the route refuses some of the requests that it matches.
func (r Route) Restricts() bool {
	return r.Authenticates() || len(r.Allow) > 0 || r.Respond != 0 || len(r.Use) > 0
}

// IsRouter reports whether the route stands for a router of Traefik. Those of manifests have a priority only with IgnoreCase.
func (r Route) IsRouter() bool { return r.Optional && r.Priority != 0 && !r.IgnoreCase }

// GuardsSubdomains reports whether the route restricts the routers that it outranks on the hosts below its wildcard.
func (r Route) GuardsSubdomains() bool {
	r.Use = nil // active routes include those options
	return r.IsRouter() && strings.HasPrefix(r.Host, "*.") && r.Restricts()
}

// Authenticates reports whether the route requires a login or a client certificate.
func (r Route) Authenticates() bool {
	return r.BasicAuth != "" || len(r.Users) > 0 || r.ForwardAuth.Service != "" || r.ClientCA != ""
}

// Refusal returns a route that responds with status to the requests that r matches, so that no broader route gets them.
func (r Route) Refusal(status int) Route {
	refusal := Route{}.WithMatch(r)
	refusal.Respond = status
	refusal.TLS = TLSOff // it applies to HTTPS too, and needs no certificate
	refusal.Optional = true
	return refusal
}

// IsRefusal reports whether the route stands in for what a label or a manifest asks for, and cannot have.
func (r Route) IsRefusal() bool {
	return r.Optional && (r.Respond == http.StatusForbidden || r.Respond == http.StatusInternalServerError)
}

// Secrets returns the names of the secrets that the route uses.
func (r Route) Secrets() []string {
	return slices.DeleteFunc([]string{r.TLSSecret, r.KeySecret, r.BasicAuth, r.ClientCA}, func(name string) bool { return name == "" })
}

// MapSecrets replaces the names of the secrets.
func (r *Route) MapSecrets(to func(string) string) {
	for _, name := range []*string{&r.TLSSecret, &r.KeySecret, &r.BasicAuth, &r.ClientCA} {
		if *name != "" {
			*name = to(*name)
		}
	}
}

// Configs returns the names of the configs that the route uses.
func (r Route) Configs() (names []string) {
	for _, page := range r.ErrorPages {
		names = append(names, page.Config)
	}
	return names
}

// MapConfigs replaces the names of the configs.
func (r *Route) MapConfigs(to func(string) string) {
	r.ErrorPages = slices.Clone(r.ErrorPages)
	for i, page := range r.ErrorPages {
		r.ErrorPages[i].Config = to(page.Config)
	}
}

// UseSecret reports whether one of the routes uses a secret.
func UseSecret(routes []Route, name string) bool {
	return slices.ContainsFunc(routes, func(r Route) bool { return slices.Contains(r.Secrets(), name) })
}

// Match is the same for two valid routes if they match the same requests. It names a route in messages.
func (r Route) Match() string {
	return strings.TrimSuffix(r.Host+r.Path+","+formatOptions(r.conditionOptions()), ",")
}

// Conditions returns what a request must meet besides the host and the path.
func (r Route) Conditions() Route { return Route{}.withConditions(r) }

func (r Route) withConditions(other Route) Route {
	r.Exact = other.Exact
	r.Method = other.Method
	r.Headers = other.Headers
	r.StringPrefix = other.StringPrefix
	r.IgnoreCase = other.IgnoreCase
	return r
}

// WithMatch returns r for the requests that another route gets.
func (r Route) WithMatch(other Route) Route {
	r.Host = other.Host
	r.Path = other.Path
	r.Priority = other.Priority
	r.Order = other.Order
	return r.withConditions(other)
}

// EqualExceptPort reports whether two routes accept the same requests and treat them alike, on whichever port.
func (r Route) EqualExceptPort(other Route) bool {
	r.Port = other.Port
	r.PortCheck = other.PortCheck
	return reflect.DeepEqual(r, other)
}

// Wildcard returns the wildcard that covers a host, or "".
func Wildcard(host string) string {
	if _, domain, found := strings.Cut(host, "."); found {
		return "*." + domain
	}
	return ""
}

// Duplicates reports whether two routes match the same requests, and neither weights nor priorities decide between them.
func (r Route) Duplicates(other Route) bool {
	isRanked := r.Priority != 0 && other.Priority != 0 && r.Priority != other.Priority
	isWeighted := r.Weight != 0 && other.Weight != 0
	isSameMatch := r.Host == other.Host && r.Path == other.Path && r.Match() == other.Match()
	return isSameMatch && !isWeighted && !isRanked
}
