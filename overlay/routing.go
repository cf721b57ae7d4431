package overlay

import (
	"net/netip"

	"shoal/core/assignment"
	"shoal/overlay/filter"
	"shoal/overlay/link"
)

// IPv4 overlay subnets have their own routing table, so that they cannot capture
// the host's traffic to a LAN with the same addresses.
const (
	overlayTable  = 8999
	fallbackTable = 8998

	ruleFromOverlay = 8990 // packets from a bridge to its own subnet
	ruleToOverlay   = 8991 // replies with filter.OverlayMark
	ruleNoReply     = 8999 // marked packets that must not be sent back to a peer
	// ruleFallback follows the main table. Reverse path filtering and the host's
	// own replies need some route to a container even without a default route.
	ruleFallback = 32800
)

// MinIPv6MTU is the smallest MTU with which an interface can have IPv6.
const MinIPv6MTU = 1280

// routeSubnets moves the IPv4 subnets of a network out of the host's tables.
func (p *planner) routeSubnets(n assignment.Network, bridge string) {
	w := &p.w.link
	if len(w.Private) == 0 {
		w.Rules = append(w.Rules,
			link.Rule{Priority: ruleToOverlay, Mark: filter.OverlayMark, Mask: filter.MarkMask, Table: overlayTable},
			link.Rule{Priority: ruleFallback, Table: fallbackTable})
	}
	w.Private = append(w.Private, bridge)
	p.sysctl("/proc/sys/net/ipv4/conf/"+bridge+"/rp_filter", "2")
	for _, pool := range n.Pools {
		if subnet := pool.Subnet.Masked(); subnet.Addr().Is4() {
			w.Rules = append(w.Rules, link.Rule{Priority: ruleFromOverlay, IIF: bridge, Dst: subnet, Table: overlayTable})
			w.Routes = append(w.Routes, link.Route{Dst: subnet, Link: bridge, Table: overlayTable}, link.Route{Dst: subnet, Link: bridge, Table: fallbackTable})
			p.routeLocal(bridge, pool.Gateway)
		}
	}
}

// routeLocal delivers a gateway or virtual address of a network to the host.
func (p *planner) routeLocal(bridge string, a netip.Addr) {
	if a.Is4() {
		p.w.link.Routes = append(p.w.link.Routes, link.Route{Dst: netip.PrefixFrom(a, a.BitLen()), Link: bridge, Table: overlayTable, Local: true})
	}
}

// routeHostPorts adds main-table routes to a local container whose ports the
// engine may publish: its NAT rules and its proxy use that table.
func (p *planner) routeHostPorts(e *assignment.Endpoint) {
	if e.ServiceID != "" && !p.known.Local[e.ID].HostPorts {
		return
	}
	for _, at := range e.Networks {
		if n, here := p.here[at.NetworkID]; here && !n.network.Internal && len(at.Addrs) > 0 && at.Addrs[0].Is4() {
			p.w.link.Routes = append(p.w.link.Routes, link.Route{Dst: netip.PrefixFrom(at.Addrs[0], 32), Link: n.bridge})
		}
	}
}

// published forwards ports that are published on all nodes. Consecutive ports
// that keep their numbers become one range, which needs one nftables chain.
func (p *planner) published(ports []assignment.Port, backends []*assignment.Endpoint, demand filter.Demand, affinity bool) {
	for i := 0; i < len(ports); i++ {
		v, target := filter.Port{Protocol: ports[i].Protocol, Port: ports[i].Published, Demand: demand, Affinity: affinity}, ports[i].Target
		for ; i+1 < len(ports) && continues(ports[i], ports[i+1]); i++ {
			v.Last, target = ports[i+1].Published, 0
		}
		for _, e := range backends {
			for _, a := range e.Mesh {
				if p.usable(a) {
					v.Backends = append(v.Backends, netip.AddrPortFrom(a, target))
					p.noteCandidate(&v.Canary, e, 1)
				}
			}
		}
		p.w.filter.Ports = append(p.w.filter.Ports, v)
	}
}

func continues(a, b assignment.Port) bool {
	return a.Protocol == b.Protocol && a.Published == a.Target && b.Published == b.Target && b.Published == a.Published+1
}
