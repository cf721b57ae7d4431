package overlay

import (
	"cmp"
	"net/netip"

	"shoal/core/assignment"
	"shoal/internal/net/nodeaddr"
	"shoal/overlay/link"
	"shoal/overlay/tunnel"
)

// What encapsulation adds to a packet: outer headers of IPv4 or IPv6, UDP,
// VXLAN and the inner Ethernet; WireGuard's own, for the larger family.
const (
	vxlanOver4 = 20 + 8 + 8 + 14
	vxlanOver6 = 40 + 8 + 8 + 14
	sealing    = 40 + 8 + 32
)

func overhead(isEncrypted bool, underlay netip.Addr) int {
	switch {
	case isEncrypted:
		return sealing + vxlanOver4
	case underlay.Is6() && !underlay.Is4In6():
		return vxlanOver6
	}
	return vxlanOver4
}

// NetworkMTU is the MTU of a network's bridge and of its containers' links on a
// node whose own link has mtu and underlay as address: what the user asked for,
// else Swarm's default or what fits, if that is less.
func NetworkMTU(n assignment.Network, mtu int, underlay netip.Addr) int {
	return cmp.Or(n.MTU, min(DefaultMTU, mtu-overhead(n.Encrypted, underlay)))
}

// PathMTU is the size of the packets that a node whose link has this MTU may send to other nodes.
// A cluster that encrypts everything is expected to span the internet, which carries no jumbo frames.
func PathMTU(c assignment.FabricConfig, linkMTU int) int {
	switch {
	case c.MTU != 0:
		return min(linkMTU, c.MTU)
	case reservesTunnel(c):
		return min(linkMTU, ethernetMTU)
	}
	return linkMTU
}

// EffectiveMTU is NetworkMTU under the settings of a cluster, on a node whose link has linkMTU.
func EffectiveMTU(c assignment.FabricConfig, n assignment.Network, linkMTU int, underlay netip.Addr) int {
	n.Encrypted = n.Encrypted || reservesTunnel(c)
	return NetworkMTU(n, PathMTU(c, linkMTU), underlay)
}

// reservesTunnel holds from the first step of a switch on, so that no packet is too large when the traffic moves.
func reservesTunnel(c assignment.FabricConfig) bool { return c.Encryption != assignment.EncryptNone }

func (p *planner) meshMTU() int { return p.mtu - overhead(reservesTunnel(p.known.Config), p.self.Addr) }

// tunnelKeySize is that of a WireGuard key.
const tunnelKeySize = 32

// tunnelAddr is a node's address inside of tunnels, zero if it has none.
func (p *planner) tunnelAddr(peer assignment.Peer) netip.Addr {
	if len(peer.TunnelKey) != tunnelKeySize {
		return netip.Addr{}
	}
	addr, _ := nodeaddr.MeshIPv4(peer.Mesh)
	return addr
}

func (p *planner) tunnelPort() uint16 {
	return uint16(cmp.Or(p.known.Config.TunnelPort, TunnelPort)) //nolint:gosec // a port
}

func (p *planner) preshared(peer assignment.Peer) []byte {
	return tunnel.Preshared(p.known.Config.Keys[0], p.self.TunnelKey, peer.TunnelKey)
}

// tunnel makes this node's end of all tunnels, once. Without a key of the
// managers there is none, and encrypted networks stay apart.
func (p *planner) tunnel() {
	self := p.tunnelAddr(p.self)
	if p.w.tunnel != nil || !self.IsValid() || len(p.known.Config.Keys) == 0 {
		return
	}
	p.w.tunnel = &tunnel.Want{Link: TunnelLink, PrivateKey: p.key, Port: int(p.tunnelPort()), MTU: p.mtu - sealing}
	p.addr(TunnelLink, self)
	for _, peer := range sorted(p.known.Peers) {
		inside := p.tunnelAddr(peer)
		if peer.NodeID == p.nodeID || !inside.IsValid() || !peer.Addr.IsValid() {
			continue
		}
		only := netip.PrefixFrom(inside, inside.BitLen())
		if !reservesTunnel(p.known.Config) { // otherwise the probes choose the endpoints; see addTunnelPath
			p.w.tunnel.Peers = append(p.w.tunnel.Peers, tunnel.Peer{
				PublicKey: peer.TunnelKey, Preshared: p.preshared(peer),
				Endpoint: netip.AddrPortFrom(peer.Addr, p.tunnelPort()), Allowed: []netip.Prefix{only},
			})
		}
		p.w.link.Routes = append(p.w.link.Routes,
			link.Route{Dst: only, Link: TunnelLink},
			// Without the device nothing may leave by another way.
			link.Route{Dst: only, Blackhole: true})
	}
}
