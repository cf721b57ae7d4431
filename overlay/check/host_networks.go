package check

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	overlaylink "shoal/overlay/link"
)

const (
	// maxHostNetworks bounds the result on a router with a full table.
	maxHostNetworks = 4096
	// minNetworkBits excludes default routes, also those that VPNs split into halves.
	minNetworkBits = 8
)

// HostNetworks returns the host's addresses and the destinations of its routes
// in all tables, except for default routes and shoal's own.
func HostNetworks() ([]netip.Prefix, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	own := map[int]bool{}
	for _, l := range links {
		own[l.Index] = strings.HasPrefix(l.Name, "shoal")
	}
	found := map[netip.Prefix]bool{}
	err = netlink.RouteListFilteredIter(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE, func(r netlink.Route) bool {
		if r.Dst == nil || overlaylink.OwnsRoute(r) || own[r.LinkIndex] || r.Type != unix.RTN_UNICAST && r.Type != unix.RTN_LOCAL {
			return true
		}
		if p, err := netip.ParsePrefix(r.Dst.String()); err == nil && p.Bits() >= minNetworkBits && p.Addr().IsGlobalUnicast() {
			found[p] = true
		}
		return len(found) < maxHostNetworks
	})
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	return slices.SortedFunc(maps.Keys(found), netip.Prefix.Compare), nil
}
