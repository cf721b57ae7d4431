package link

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// removeKernelRoutes deletes the IPv4 routes that the kernel derives from the
// addresses of private bridges, in the main and local tables.
func removeKernelRoutes(all links, private []string) error {
	if len(private) == 0 {
		return nil
	}
	routes, err := dumped(func() ([]netlink.Route, error) {
		filter := &netlink.Route{Protocol: unix.RTPROT_KERNEL, Table: unix.RT_TABLE_UNSPEC}
		return netlink.RouteListFiltered(netlink.FAMILY_V4, filter, netlink.RT_FILTER_PROTOCOL|netlink.RT_FILTER_TABLE)
	})
	if err != nil {
		return fmt.Errorf("list routes: %w", err)
	}
	names := all.names()
	for _, r := range routes {
		if !slices.Contains(private, names[r.LinkIndex]) {
			continue
		}
		r.Flags = 0 // the kernel reports state flags, but refuses them in requests
		if err := netlink.RouteDel(&r); err != nil && !missing(err) {
			return fmt.Errorf("remove route %s of %s: %w", r.Dst, names[r.LinkIndex], err)
		}
	}
	return nil
}

// beforeGateway returns the virtual IPs that precede the gateway address of their
// bridge, because they were added while the engine was creating it. They must be
// added again: an engine that restarts takes the first address for its own, fails
// to add the gateway a second time, and abandons the network.
func beforeGateway(list []netlink.Addr, names map[int]string) (misplaced []Addr) {
	leading, hasGateway := map[int][]Addr{}, map[int]bool{}
	for _, a := range list {
		prefix, err := netip.ParsePrefix(a.IPNet.String())
		switch {
		case err != nil || !prefix.Addr().Is4() || hasGateway[a.LinkIndex]:
		case prefix.IsSingleIP():
			leading[a.LinkIndex] = append(leading[a.LinkIndex], Addr{Link: names[a.LinkIndex], Prefix: prefix})
		default:
			misplaced, hasGateway[a.LinkIndex] = append(misplaced, leading[a.LinkIndex]...), true
		}
	}
	return misplaced
}
