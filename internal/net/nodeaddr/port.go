// Package nodeaddr has the default ports on which nodes talk to each other, and classifies and derives their addresses.
package nodeaddr

const (
	// Cluster is for TCP: Raft, sessions, joins and the remote API.
	Cluster = 2377
	// Gossip is for TCP and UDP.
	Gossip = 7946
	// VXLAN is Docker Swarm's default, for UDP.
	VXLAN = 4789
	// Tunnel is WireGuard's, for UDP.
	Tunnel = 7947
	// EncryptedVXLAN carries encrypted networks inside the tunnel, and is never seen outside.
	EncryptedVXLAN = 14789
)
