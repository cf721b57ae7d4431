// Package silentpath finds the broken paths in the reports of the nodes' own probes.
package silentpath

import (
	"slices"

	"shoal/api/assignment"
	"shoal/raftstore/state"
)

// Path is one on which the receiver hears nothing of the sender.
type Path struct {
	Receiver, Sender string // node IDs
	InTunnel         bool
	OnlyLarge        bool // small packets arrive
}

// Port returns the UDP port that carries the path.
func (p Path) Port(cluster *state.Cluster) int {
	if p.InTunnel {
		return cluster.Transport.Port()
	}
	return cluster.VXLANPort()
}

// IsProbed reports whether a node is connected and takes part in the probes.
func IsProbed(n *state.Node) bool {
	return n.InContact() && slices.Contains(n.Capabilities, assignment.CapabilityTunnelPaths)
}

// Find returns the broken paths between probed nodes. reports are by node ID.
func Find(v *state.View, reports map[string]assignment.PathReport) (found []Path) {
	for n := range v.Nodes() {
		if !IsProbed(n) {
			continue
		}
		report := reports[n.ID]
		for i, sender := range slices.Concat(report.NoVXLAN, report.NoTunnel) {
			if IsProbed(v.Node(sender)) {
				found = append(found, Path{Receiver: n.ID, Sender: sender, InTunnel: i >= len(report.NoVXLAN)})
			}
		}
		for _, sender := range report.NoFullSize {
			// If the other end's own packets pass, it only has a smaller MTU, to which TCP adapts.
			other, hasResponded := reports[sender]
			isConfirmed := !hasResponded || slices.Contains(other.NoFullSize, n.ID)
			if isConfirmed && IsProbed(v.Node(sender)) {
				found = append(found, Path{Receiver: n.ID, Sender: sender, OnlyLarge: true})
			}
		}
	}
	return found
}

// SmallerMTU returns the next value to try: 1400 suits DSL and most VPNs, and IPv6 guarantees 1280.
func SmallerMTU(current int) int {
	const usual, least = 1400, 1280
	if current == 0 || current > usual {
		return usual
	}
	return least
}
