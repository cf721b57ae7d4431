package check

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/vishvananda/netlink"

	"shoal/api"
	overlaylink "shoal/overlay/link"
	"shoal/overlay/tunnel"
)

// vxlanOverhead is what VXLAN over IPv4 takes of the MTU below it.
const vxlanOverhead = 50

// route is one of the host.
type route struct {
	dst  netip.Prefix
	link string
}

// addresses looks at what the host is connected to.
func addresses(o Options) (found []api.Finding) {
	routes, err := hostRoutes()
	if err != nil {
		return []api.Finding{{Check: "routes", Level: api.Warn, Detail: err.Error(), Remedy: "run this as root"}}
	}
	found = clashes(routes, o)
	if !tunnel.Available() {
		found = append(found, api.Finding{
			Check: "encryption", Level: api.Warn, Detail: "this host cannot encrypt its traffic to other nodes",
			Remedy: `run "modprobe wireguard" or "modprobe tun"`,
		})
	}
	if o.BehindNAT {
		advertised := o.Advertise
		o.Advertise, _ = overlaylink.Source(advertised) // zero: the default route decides
		found = append(found, ok("nat", "%s is not an address of this host, so a router must forward it to %s", advertised, o.Advertise))
	}
	link, err := underlay(o.Advertise, routes)
	if err != nil {
		return append(found, api.Finding{Check: "address", Level: api.Bad, Detail: err.Error(), Remedy: "set --advertise-addr to an address of this host that the other nodes can reach"})
	}
	return append(found, mtu(link.Name, link.MTU))
}

func hostRoutes() (routes []route, err error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	names := map[int]string{}
	for _, l := range links {
		names[l.Index] = l.Name
	}
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		list, err := netlink.RouteList(nil, family)
		if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list routes: %w", err)
		}
		for _, r := range list {
			if overlaylink.OwnsRoute(r) || strings.HasPrefix(names[r.LinkIndex], "shoal") {
				continue
			}
			dst := netip.PrefixFrom(netip.IPv4Unspecified(), 0)
			if family == netlink.FAMILY_V6 {
				dst = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
			}
			if r.Dst != nil {
				addr, _ := netip.AddrFromSlice(r.Dst.IP)
				bits, _ := r.Dst.Mask.Size()
				dst = netip.PrefixFrom(addr.Unmap(), bits)
			}
			routes = append(routes, route{dst, names[r.LinkIndex]})
		}
	}
	return routes, nil
}

// clashes says where the host has a route into what is, or will be, a subnet of
// the cluster. The default route is none.
func clashes(routes []route, o Options) (found []api.Finding) {
	for _, r := range routes {
		if r.dst.Bits() < minNetworkBits {
			continue
		}
		detail := func(p netip.Prefix) string {
			return fmt.Sprintf("the host's route %s on %s overlaps with %s", r.dst, r.link, p)
		}
		inUse := false
		for _, s := range o.Subnets {
			if s.Overlaps(r.dst) {
				found = append(found, api.Finding{Check: "subnets", Level: api.Bad, Detail: detail(s) + ", which the cluster uses", Remedy: "narrow the route, or choose other addresses: 'shoal network create --subnet' for a network, 'shoal init --mesh-pool' for a new cluster"})
				inUse = true
			}
		}
		for _, p := range o.Pools {
			if !inUse && p.Overlaps(r.dst) {
				found = append(found, api.Finding{Check: "subnets", Level: api.Warn, Detail: detail(p) + ", the default address pool", Remedy: "new networks avoid the routes of nodes; if tasks must reach other addresses in the pool, use 'shoal network create --subnet'"})
			}
		}
	}
	if len(found) == 0 {
		found = append(found, ok("subnets", "no host route overlaps a cluster subnet"))
	}
	return found
}

// underlay is the interface that other nodes are reached through.
func underlay(advertise netip.Addr, routes []route) (net.Interface, error) {
	if !advertise.IsValid() {
		for _, r := range routes {
			if r.dst.Bits() != 0 || r.link == "" {
				continue
			}
			if link, err := net.InterfaceByName(r.link); err == nil {
				return *link, nil
			}
		}
		return net.Interface{}, errors.New("cannot choose an address: this host has no default route")
	}
	links, err := net.Interfaces()
	if err != nil {
		return net.Interface{}, fmt.Errorf("list interfaces: %w", err)
	}
	for _, l := range links {
		addrs, err := l.Addrs()
		if err != nil {
			continue // it has gone
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Unmap() == advertise.Unmap() {
				return l, nil
			}
		}
	}
	return net.Interface{}, fmt.Errorf("no interface has %s", advertise)
}

func mtu(link string, size int) api.Finding {
	if size < 1280+vxlanOverhead {
		return api.Finding{Check: "mtu", Level: api.Warn, Detail: fmt.Sprintf("%s has an MTU of %d, so overlay networks and published ports on this node use only IPv4", link, size), Remedy: "raise the MTU to at least 1330 if you need IPv6"}
	}
	return ok("mtu", "%s has an MTU of %d", link, size)
}
