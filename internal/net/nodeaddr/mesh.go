package nodeaddr

import "net/netip"

// MeshAddr returns the fixed addresses in a node's mesh subnet: the gateway of its tasks, the end of its tunnels, and its own.
func MeshAddr(subnet netip.Prefix) (gateway, tunnel, self netip.Addr) {
	subnet = subnet.Masked()
	gateway = subnet.Addr().Next()
	if subnet.Addr().Is6() {
		tunnel = gateway.Next()
		return gateway, tunnel, tunnel.Next()
	}
	self = broadcast(subnet).Prev() // .254 of a /24
	return gateway, self.Prev(), self
}

// MeshIPv4 returns the tunnel's and the node's own address in the IPv4 subnet, or zero addresses without one.
func MeshIPv4(subnets []netip.Prefix) (tunnel, self netip.Addr) {
	for _, subnet := range subnets {
		if subnet.Addr().Is4() {
			_, tunnel, self = MeshAddr(subnet)
			break
		}
	}
	return tunnel, self
}

func broadcast(subnet netip.Prefix) netip.Addr {
	b := subnet.Addr().As4()
	for bit := subnet.Bits(); bit < 32; bit++ {
		b[bit/8] |= 1 << (7 - bit%8)
	}
	return netip.AddrFrom4(b)
}
