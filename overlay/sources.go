package overlay

import (
	"bytes"
	"slices"

	"shoal/core/assignment"
)

// sources lists the addresses that no local container may send from. It runs after all of them are planned.
func (p *planner) sources() {
	w := &p.w.source
	w.Addrs = append(w.Addrs, p.w.filter.Gateways...)
	for _, vip := range p.w.filter.VIPs {
		w.Addrs = append(w.Addrs, vip.Addr)
	}
	for _, remote := range p.w.link.Neighbours {
		w.Addrs = append(w.Addrs, remote.IP)
		w.MACs = append(w.MACs, remote.MAC)
	}
}

// confine keeps the local containers on a network to their own addresses, because policies identify them by those.
func (p *planner) confine(networkID string) {
	if n, isHere := p.here[networkID]; isHere && !n.isConfined {
		n.isConfined = true
		p.w.filter.Senders.Bridges = append(p.w.filter.Senders.Bridges, n.bridge)
		for _, pool := range n.network.Pools {
			p.w.filter.Senders.Addrs = append(p.w.filter.Senders.Addrs, pool.Gateway)
			p.w.source.Confined = append(p.w.source.Confined, pool.Subnet)
		}
	}
}

// senders lists who may open connections on the confined networks. Other nodes check the addresses of their own containers.
func (p *planner) senders(endpoints []assignment.Endpoint) {
	s := &p.w.filter.Senders
	if len(s.Bridges) == 0 {
		return
	}
	isConfined := func(on assignment.EndpointNetwork) bool {
		return p.here[on.NetworkID] != nil && p.here[on.NetworkID].isConfined
	}
	for _, e := range endpoints {
		if !slices.ContainsFunc(e.Networks, isConfined) {
			continue
		}
		for _, on := range e.Networks {
			if e.NodeID == p.nodeID || isConfined(on) { // a container may send from each of its addresses on each interface
				s.Addrs = append(s.Addrs, on.Addrs...)
			}
			hasMAC := len(on.Addrs) > 0 && on.Addrs[0].Is4()
			if e.NodeID != p.nodeID && isConfined(on) && hasMAC {
				s.MACs = append(s.MACs, EndpointMAC(on.Addrs[0]))
			}
		}
	}
	s.Addrs = distinct(s.Addrs)
	s.MACs = append(s.MACs, p.routerMACs...)
	slices.SortFunc(s.MACs, func(a, b [6]byte) int { return bytes.Compare(a[:], b[:]) })
	s.MACs = slices.Compact(s.MACs)
}
