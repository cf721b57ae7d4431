package overlay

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
		for _, pool := range n.network.Pools {
			p.w.source.Confined = append(p.w.source.Confined, pool.Subnet)
		}
	}
}
