package overlay

import (
	"fmt"
	"net/netip"

	"shoal/internal/net/nodeaddr"
)

// Names in the kernel. The engine makes the bridges, under the names that it is
// told; the rest is made here.
const (
	MeshBridge = "shoal_gw" // the gateway network of this node: default route of containers whose overlays provide none
	MeshLink   = "shoal0"   // VXLAN between the gateway networks of all nodes
	TunnelLink = "shoalwg"  // WireGuard between nodes, under encrypted traffic
)

// Numbers that all nodes of a cluster share.
const (
	DefaultPort = nodeaddr.VXLAN          // UDP, VXLAN: Docker Swarm's default
	TunnelPort  = nodeaddr.Tunnel         // UDP, WireGuard: next to gossip
	SealedPort  = nodeaddr.EncryptedVXLAN // UDP, VXLAN inside of tunnels: never seen outside
	MeshVNI     = 4095                    // below Swarm's first, 4096
	DefaultMTU  = 1450                    // what Swarm's overlays have
)

// Bridge is the name of the bridge of a network on every node.
func Bridge(vni uint32) string { return fmt.Sprintf("shoalb%x", vni) }

// VXLAN is the name of the device that joins a network's bridges.
func VXLAN(vni uint32) string { return fmt.Sprintf("shoalx%x", vni) }

// MeshAddrs are the fixed addresses in a node's mesh subnet: the gateway of its
// tasks, on MeshBridge; the end of its tunnels; and its own, on MeshLink.
func MeshAddrs(subnet netip.Prefix) (gateway, tunnel, self netip.Addr) {
	return nodeaddr.MeshAddr(subnet)
}
