package nodeaddr

import "fmt"

// Port is a port that other nodes must be able to reach.
type Port struct {
	Protocol string // tcp or udp
	Number   int
	Purpose  string
	// Authenticated means that the listener accepts only peers with a key, so it may face the internet.
	Authenticated bool
}

// Between returns the ports that are used between nodes.
func Between(cluster, gossip, vxlan, tunnel int) []Port {
	return []Port{
		{Protocol: "tcp", Number: cluster, Purpose: "cluster management", Authenticated: true},
		{Protocol: "tcp", Number: gossip, Purpose: "gossip"},
		{Protocol: "udp", Number: gossip, Purpose: "gossip"},
		{Protocol: "udp", Number: vxlan, Purpose: "VXLAN"},
		{Protocol: "udp", Number: tunnel, Purpose: "WireGuard", Authenticated: true},
	}
}

// Defaults returns the ports of a cluster that has changed none.
func Defaults() []Port { return Between(Cluster, Gossip, VXLAN, Tunnel) }

// String returns the port in the form 2377/tcp.
func (p Port) String() string { return fmt.Sprintf("%d/%s", p.Number, p.Protocol) }
