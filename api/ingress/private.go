package ingress

import (
	"net/netip"
	"slices"
	"strings"
)

// privateSubnets include loopback, and the shared address space of VPNs such as Tailscale.
func privateSubnets() []netip.Prefix {
	return []netip.Prefix{
		netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("127.0.0.0/8"),
		netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
		netip.MustParsePrefix("::1/128"), netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("fe80::/10"),
	}
}

// hasPrivateName reports whether the host has no domain, or one that is reserved for private networks, or common there and never delegated.
func (r Route) hasPrivateName() bool {
	domains := []string{"corp", "home", "home.arpa", "internal", "intranet", "lan", "local", "localdomain", "localhost", "private"}
	isSingleLabel := !strings.ContainsAny(r.Host, ".:*")
	return isSingleLabel || slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+r.Host, "."+domain) })
}

// WithDefaultAccess limits a route with a private name to private clients, unless it has Allow.
// The name alone protects nothing, because any client can send it to the address of a node.
func (r Route) WithDefaultAccess() Route {
	if reachesTasks := r.Port != 0; reachesTasks && len(r.Allow) == 0 && r.hasPrivateName() {
		r.Allow = privateSubnets()
	}
	return r
}

// HasDefaultPrivateAccess reports whether the allow list of an active route is that of WithDefaultAccess.
func (r Route) HasDefaultPrivateAccess() bool { return slices.Equal(r.Allow, privateSubnets()) }
