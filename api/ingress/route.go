// Package ingress defines HTTP routes, the cluster's settings for them, and what nodes report of their proxies.
package ingress

import (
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

	Port     uint16   `json:",omitempty"` // of the container; 0 with Redirect
	Protocol Protocol `json:",omitempty"`
	// Weight shares requests among routes with the same match, which all need one.
	Weight int `json:",omitempty"`
	// Rewrite replaces the part of the path that matched. "/" strips it.
	Rewrite string `json:",omitempty"`
	// Redirect is an absolute URL or path. The query and the rest of the path after Path are appended.
	Redirect     string `json:",omitempty"`
	RedirectCode int    `json:",omitempty"` // 0: 308

	TLS TLSMode `json:",omitempty"`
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
	// SetHeaders and ResponseHeaders replace headers. An empty value removes one.
	SetHeaders      []Header `json:",omitempty"`
	ResponseHeaders []Header `json:",omitempty"`
	Sticky          bool     `json:",omitempty"`
	// Timeout limits the wait for the response header; 0: no limit.
	Timeout time.Duration `json:",omitempty"`
	MaxBody int64         `json:",omitempty"` // bytes; 0: no limit
	// PortCheck applies to tasks without a readiness probe.
	PortCheck PortCheck `json:",omitempty" level:"4"`

	// Preview prefers the new tasks of a blue-green update before its switch. Managers derive such routes from the strategy.
	Preview bool `json:",omitempty"`
	// Optional leaves the route out, with a warning, if the cluster cannot accept it. Routes from other formats have it.
	Optional bool `json:",omitempty"`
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
func (r Route) Managed() bool { return r.TLS != TLSOff && r.TLSSecret == "" }

// Secrets returns the names of the secrets that the route uses.
func (r Route) Secrets() []string {
	return slices.DeleteFunc([]string{r.TLSSecret, r.KeySecret, r.BasicAuth}, func(name string) bool { return name == "" })
}

// MapSecrets replaces the names of the secrets.
func (r *Route) MapSecrets(to func(string) string) {
	for _, name := range []*string{&r.TLSSecret, &r.KeySecret, &r.BasicAuth} {
		if *name != "" {
			*name = to(*name)
		}
	}
}

// UseSecret reports whether one of the routes uses a secret.
func UseSecret(routes []Route, name string) bool {
	return slices.ContainsFunc(routes, func(r Route) bool { return slices.Contains(r.Secrets(), name) })
}

// Match is the same for two valid routes if they match the same requests. It names a route in messages.
func (r Route) Match() string {
	conditions := Route{Exact: r.Exact, Method: r.Method, Headers: r.Headers}
	return strings.TrimSuffix(r.Host+r.Path+","+conditions.String(), ",")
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
