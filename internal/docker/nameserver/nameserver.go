// Package nameserver keeps DNS working in containers that are only on internal networks.
package nameserver

import (
	"net/netip"
	"slices"
)

// WithFallbacks appends each IPv4 server again, as an IPv4-mapped IPv6 address.
//
// Engines with the first fix for CVE-2024-29018, such as Debian 12's, forward no query of such a container,
// not even to a server on its own network, and respond with SERVFAIL. They do leave IPv6 servers in resolv.conf,
// which the container then asks directly, over IPv4.
func WithFallbacks(servers []string) []string {
	all := slices.Clone(servers)
	for _, server := range servers {
		if addr, err := netip.ParseAddr(server); err == nil && addr.Is4() {
			all = append(all, netip.AddrFrom16(addr.As16()).StringExpanded()) // those engines drop the dotted form
		}
	}
	return all
}
