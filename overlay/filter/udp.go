package filter

import (
	"maps"
	"net/netip"
	"slices"
)

// NAT rules see only the first datagram of a UDP flow, and every later one renews
// its conntrack entry. A client that keeps its socket therefore stays with the rules
// of the time at which it began. This file decides which entries disagree with the
// current rules.

// udpFlow is a conntrack entry.
type udpFlow struct {
	client, target netip.AddrPort // source and destination of the first datagram
	backend        netip.AddrPort // target after destination NAT
	masked         netip.AddrPort // client after source NAT
	answered       bool
}

func (f udpFlow) translated() bool { return f.backend != f.target || f.masked != f.client }

// udpPort is a published UDP port.
type udpPort struct {
	backends []netip.AddrPort // port 0: the published one
	exempt   []netip.Addr     // on which a host program has the port
	reserved bool             // no host program can have it
}

// udpRules are the translations in effect, indexed to judge flows.
type udpRules struct {
	vips         map[netip.Addr][]netip.Addr
	ports        map[uint16]udpPort
	resolver     netip.AddrPort
	gateways     map[netip.Addr]bool
	local, known map[netip.Addr]bool // endpoints
	subnets      []netip.Prefix
	udpHost
}

// udpHost is what the rest of the host does with UDP ports.
type udpHost struct {
	handedOver map[uint16]bool // see handovers
	isHost     func(netip.Addr) bool
	sockets    func() map[uint16][]netip.Addr
}

func newUDPRules(w Want, held *ports, host udpHost) udpRules {
	r := udpRules{
		vips: make(map[netip.Addr][]netip.Addr, len(w.VIPs)), ports: map[uint16]udpPort{}, resolver: w.Resolver,
		gateways: minus(w.Gateways, nil), local: minus(w.Local, nil), known: minus(w.Known, nil),
		subnets: w.Subnets, udpHost: host,
	}
	for _, v := range w.VIPs {
		r.vips[v.Addr] = v.Backends
	}
	for _, p := range udpPorts(w) {
		for id := range p.ids() {
			_, reserved := held.reserved[id]
			r.ports[id.number] = udpPort{backends: p.Backends, exempt: held.conflicts[id].addrs, reserved: reserved}
		}
	}
	return r
}

// stale reports whether a flow keeps its client from where the rules lead.
func (r udpRules) stale(f udpFlow) bool {
	const dnsPort = 53
	// The host's own traffic to an overlay's address is for a LAN with the same subnet.
	fromTask := r.local[f.client.Addr()]
	toGateway := fromTask && r.gateways[f.target.Addr()]
	backends, isVIP := r.vips[f.target.Addr()]
	port, published := r.ports[f.target.Port()]
	switch {
	case toGateway && f.target.Port() == dnsPort && f.target.Addr().Is4() && r.resolver.IsValid():
		return f.backend != r.resolver
	case fromTask && isVIP:
		return !slices.Contains(backends, f.backend.Addr())
	case published && port.serves(f):
		return false
	case published && !port.exempts(f.target.Addr()) && (toGateway || r.isHost(f.target.Addr())):
		return true
	case f.backend != f.target:
		return !isVIP && f.backend != r.resolver && r.orphaned(f)
	}
	return !f.translated() && r.staleUntranslated(f)
}

// orphaned reports whether a translation that matches no rule is left from a removed port
// or VIP. It would lead to whichever task gets the backend's address next.
func (r udpRules) orphaned(f udpFlow) bool {
	backend := f.backend.Addr()
	if !slices.ContainsFunc(r.subnets, func(p netip.Prefix) bool { return p.Contains(backend) }) {
		return false
	}
	// The engine translates host-mode ports to local tasks, and binds those ports.
	return !r.local[backend] || len(r.sockets()[f.target.Port()]) == 0
}

func (r udpRules) staleUntranslated(f udpFlow) bool {
	switch {
	case r.handedOver[f.target.Port()] && r.isHost(f.target.Addr()):
		return !f.answered // the engine's proxy serves the others
	case r.ports[f.client.Port()].reserved && r.isHost(f.client.Addr()):
		// The program that had the port sent first, so its peer's datagrams pass as replies.
		return true
	}
	// A task's flow has left the host without being masqueraded.
	return r.local[f.client.Addr()] && !f.answered && !r.known[f.target.Addr()] && !r.isHost(f.target.Addr())
}

func (p udpPort) serves(f udpFlow) bool {
	return f.backend != f.target && slices.ContainsFunc(p.backends, func(b netip.AddrPort) bool {
		return b == f.backend || b.Port() == 0 && b.Addr() == f.backend.Addr() && f.backend.Port() == f.target.Port()
	})
}

func (p udpPort) exempts(target netip.Addr) bool {
	return slices.ContainsFunc(p.exempt, func(a netip.Addr) bool { return a == target || a.IsUnspecified() })
}

func udpPorts(w Want) (list []Port) {
	for _, p := range w.Ports {
		if p.Protocol == "udp" {
			list = append(list, p)
		}
	}
	return list
}

// redirectsUDP reports whether a change can make flows stale, other than by stopping
// their backend. Any change to a port can: a datagram from the host itself creates an
// entry even if it is refused. One to a VIP without backends does not.
func redirectsUDP(before, after Want) bool {
	vips := func(w Want) (list []netip.Addr) {
		for _, v := range w.VIPs {
			list = append(list, v.Addr)
		}
		return list
	}
	had, have := targetsOf(Want{Ports: udpPorts(before)}), targetsOf(Want{Ports: udpPorts(after)})
	if !maps.EqualFunc(had, have, target.equal) {
		return true
	}
	return len(minus(vips(after), vips(before))) > 0 || len(minus(after.Gateways, before.Gateways)) > 0
}

// withdrawnUDP returns the UDP ports that are no longer published.
func withdrawnUDP(before, after Want) (list []uint16) {
	kept := map[portID]bool{}
	for _, p := range udpPorts(after) {
		for id := range p.ids() {
			kept[id] = true
		}
	}
	for _, p := range udpPorts(before) {
		for id := range p.ids() {
			if !kept[id] {
				list = append(list, id.number)
			}
		}
	}
	return list
}
