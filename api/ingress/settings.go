package ingress

import (
	"cmp"
	"net/netip"
)

// Settings apply to all routes of a cluster. Zero values take the default.
type Settings struct {
	// Nodes are placement constraints for the nodes that run the proxy; none: all.
	Nodes     []string `json:",omitempty"`
	HTTPPort  uint16   `json:",omitempty"`
	HTTPSPort uint16   `json:",omitempty"`
	// PublicHTTPSPort is the port in redirects and URLs, if a router forwards it to HTTPSPort.
	PublicHTTPSPort uint16 `json:",omitempty"`
	// TrustedProxies may state a client's address in X-Forwarded-For, or with ProxyProtocol in a PROXY header.
	TrustedProxies []netip.Prefix `json:",omitempty"`
	ProxyProtocol  bool           `json:",omitempty"`
	AccessLog      bool           `json:",omitempty"`
	// FloatingAddr is held by one healthy ingress node.
	FloatingAddr  netip.Addr `json:",omitzero"`
	TraefikLabels bool       `json:",omitempty"`
	// TraefikMode is TraefikFull while TraefikLabels is set. Managers of 1.2.0 read fewer labels without it.
	TraefikMode TraefikMode `json:",omitempty"`
	// Shared are the options that the routes of all stacks can use, sorted by name.
	Shared []SharedOptions `json:",omitempty"`

	// ACMEEmail accepts the authority's terms. Without it, no certificate is ordered.
	ACMEEmail     string `json:",omitempty"`
	ACMEDirectory string `json:",omitempty"`
	// ACMERoots verify a private authority's API, in PEM.
	ACMERoots string      `json:",omitempty"`
	DNS       DNSSettings `json:",omitzero"`

	// TraefikOptIn reads only the labels of services that have traefik.enable=true, like Traefik's exposedByDefault=false.
	TraefikOptIn bool `json:",omitempty"`
}

// TraefikMode is how much of Traefik's labels is translated.
type TraefikMode string

// TraefikFull is the only mode.
const TraefikFull TraefikMode = "full"

// DNSSettings say where the records of DNS-01 challenges are created.
type DNSSettings struct {
	Provider DNSProvider `json:",omitempty"`
	// Secret has Cloudflare's API token, or a TSIG key as tsig-keygen writes it. It stays on managers.
	Secret string `json:",omitempty"`
	// Server is HOST[:PORT] of the server that accepts the updates of RFC2136.
	Server string `json:",omitempty"`
	// Resolver is HOST[:PORT] of a resolver that sees the zone as the authority does; "": the leader's.
	Resolver string `json:",omitempty"`
}

// DNSProvider is the API that changes a zone.
type DNSProvider string

// The providers.
const (
	Cloudflare DNSProvider = "cloudflare"
	RFC2136    DNSProvider = "rfc2136"
)

// Maintenance makes all routes of a host respond with 503.
type Maintenance struct {
	Host  string         // of routes
	Allow []netip.Prefix `json:",omitempty"` // clients that are still served
}

// PublicPort returns the port on which clients reach HTTPS.
func (s Settings) PublicPort() uint16 { return cmp.Or(s.PublicHTTPSPort, s.HTTPSPort) }

// WithDefaults returns the settings that are in effect.
func (s Settings) WithDefaults() Settings {
	s.HTTPPort, s.HTTPSPort = cmp.Or(s.HTTPPort, 80), cmp.Or(s.HTTPSPort, 443)
	s.ACMEDirectory = cmp.Or(s.ACMEDirectory, "https://acme-v02.api.letsencrypt.org/directory")
	return s
}

// Paths that every proxy serves itself.
const (
	HealthPath    = "/.shoal/health"
	ChallengePath = "/.well-known/acme-challenge/"
)
