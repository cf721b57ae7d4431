package state

import (
	"cmp"
	"net/netip"

	"shoal/core/assignment"
	"shoal/internal/net/nodeaddr"
)

// Transport says how container traffic travels between nodes.
type Transport struct {
	// Encrypt is what the user has asked for, and Step how far the nodes have been told to follow.
	Encrypt bool                  `json:",omitempty"`
	Step    assignment.Encryption `json:",omitempty"`

	TunnelPort int `json:",omitempty"` // UDP; 0: the default
	MTU        int `json:",omitempty"` // of the paths between nodes; 0: that of each node's link
}

// Goal is the step at which a switch ends.
func (t Transport) Goal() assignment.Encryption {
	if t.Encrypt {
		return assignment.EncryptAll
	}
	return assignment.EncryptNone
}

// Encrypts reports whether nodes send everything through the tunnel, and will continue to.
func (t Transport) Encrypts() bool { return t.Encrypt && t.Step >= assignment.EncryptSend }

// Port is the UDP port of the tunnel.
func (t Transport) Port() int { return cmp.Or(t.TunnelPort, nodeaddr.Tunnel) }

// VXLANPort is the UDP port of container traffic outside the tunnel.
func (c *Cluster) VXLANPort() int { return cmp.Or(int(c.DataPathPort), nodeaddr.VXLAN) }

// DataPort is the UDP port that carries container traffic now.
func (c *Cluster) DataPort() int {
	if c.Transport.Step >= assignment.EncryptSend {
		return c.Transport.Port()
	}
	return c.VXLANPort()
}

// DataAddr is the address of the node's container traffic, or zero if it is not known.
func (n *Node) DataAddr() netip.Addr {
	if n.DataPathAddr.IsValid() {
		return n.DataPathAddr
	}
	advertised, _ := netip.ParseAddrPort(n.Addr)
	return advertised.Addr().Unmap()
}

// DialAddr is host:port at which other nodes connect to the node's cluster listener.
func (n *Node) DialAddr() string {
	if !n.ViaTunnel {
		return n.Addr
	}
	advertised, err := netip.ParseAddrPort(n.Addr)
	inside, _ := nodeaddr.MeshIPv4(n.Mesh)
	if err != nil || !inside.IsValid() {
		return n.Addr
	}
	return netip.AddrPortFrom(inside, advertised.Port()).String()
}
