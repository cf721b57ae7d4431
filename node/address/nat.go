package address

import (
	"net"
	"net/netip"
	"time"

	"shoal/internal/apierr"
	"shoal/overlay"
	"shoal/overlay/floating"
)

// lookupTime bounds the DNS lookup of a manager's name.
const lookupTime = 5 * time.Second

// sourceToward returns the address from which this host reaches the first manager to which it has a route.
func sourceToward(managers []string) (netip.Addr, bool) {
	for _, manager := range managers {
		remote, _ := Remote(manager)
		conn, err := net.DialTimeout("udp", remote, lookupTime) // sends nothing
		if err != nil {
			continue
		}
		local, _ := netip.ParseAddrPort(conn.LocalAddr().String())
		conn.Close()
		if source := local.Addr().Unmap(); source.IsGlobalUnicast() && !floating.Held(source) {
			return source, true
		}
	}
	return netip.Addr{}, false
}

// CheckNAT sets BehindNAT. It refuses a foreign address inside the host's own subnet, which no router translates.
func (a *Set) CheckNAT() error {
	if a.BehindNAT = !IsLocal(a.Advertise); !a.BehindNAT {
		return nil
	}
	advertised, _ := netip.ParseAddrPort(a.Advertise)
	for _, own := range overlay.HostAddresses() {
		if own.Contains(advertised.Addr()) {
			return apierr.Invalid("advertise address %s is not an address of this host, which has %s in that subnet: "+
				"pass the host's own address, or its public one behind NAT, to --advertise-addr", advertised.Addr(), own.Addr())
		}
	}
	return nil
}

// ListensOnAll reports whether a listen address accepts connections at every address of the host.
func ListensOnAll(listen string) bool {
	at, err := netip.ParseAddrPort(listen)
	return err == nil && at.Addr().IsUnspecified()
}

// Local returns the host's addresses, or nothing if listen is limited to one of them.
func Local(listen string) (list []netip.Addr) {
	if !ListensOnAll(listen) {
		return nil
	}
	for _, own := range overlay.HostAddresses() {
		list = append(list, own.Addr())
	}
	return list
}
