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
	// TrustedProxies may state a client's address in X-Forwarded-For, or with ProxyProtocol in a PROXY header.
	TrustedProxies []netip.Prefix `json:",omitempty"`
	ProxyProtocol  bool           `json:",omitempty"`
	AccessLog      bool           `json:",omitempty"`
	// FloatingAddr is held by one healthy ingress node.
	FloatingAddr  netip.Addr `json:",omitzero"`
	TraefikLabels bool       `json:",omitempty"`

	// ACMEEmail accepts the authority's terms. Without it, no certificate is ordered.
	ACMEEmail     string `json:",omitempty"`
	ACMEDirectory string `json:",omitempty"`
	// ACMERoots verify a private authority's API, in PEM.
	ACMERoots string `json:",omitempty"`
}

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
