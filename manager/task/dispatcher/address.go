package dispatcher

import (
	"net/netip"
	"slices"

	"shoal/core/assignment"
)

// maxOtherAddrs bounds what one worker adds to the list of peers.
const maxOtherAddrs = 6

// otherAddrs returns the addresses besides its advertised one at which a node's tunnel may be reached.
// A node with a data path address has none, because the user has chosen the path.
func otherAddrs(hello *assignment.Hello, remote string) (list []netip.Addr) {
	if hello.DataPathAddr.IsValid() || len(hello.LocalAddrs) == 0 {
		return nil
	}
	advertised, _ := netip.ParseAddrPort(hello.Addr)
	source, _ := netip.ParseAddrPort(remote)
	for _, addr := range append([]netip.Addr{source.Addr()}, hello.LocalAddrs...) {
		addr = addr.Unmap().WithZone("")
		isNew := addr != advertised.Addr() && !slices.Contains(list, addr)
		if addr.IsGlobalUnicast() && isNew && len(list) < maxOtherAddrs {
			list = append(list, addr)
		}
	}
	return list
}
