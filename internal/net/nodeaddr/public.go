package nodeaddr

import "net/netip"

// IsPublic reports whether traffic to a may cross the internet. The shared address space of
// RFC 6598 counts as private, because VPNs such as Tailscale use it.
func IsPublic(a netip.Addr) bool {
	shared := netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10)
	return a.IsGlobalUnicast() && !a.IsPrivate() && !shared.Contains(a.Unmap())
}
