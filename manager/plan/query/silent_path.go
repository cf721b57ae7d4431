package query

import (
	"slices"

	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// SilentPath is one on which the receiver hears nothing of the sender.
type SilentPath struct {
	Receiver, Sender string // node IDs
	InTunnel         bool
	OnlyLarge        bool // small packets arrive
}

// Port returns the UDP port that carries the path.
func (p SilentPath) Port(cluster *state.Cluster) int {
	if p.InTunnel {
		return cluster.Transport.Port()
	}
	return cluster.VXLANPort()
}

// SilentPaths returns the broken paths between probed nodes. reports are by node ID.
func SilentPaths(v *state.View, reports map[string]assignment.PathReport) (found []SilentPath) {
	for n := range v.Nodes() {
		if !n.InContact() {
			continue
		}
		report := reports[n.ID]
		for i, sender := range slices.Concat(report.NoVXLAN, report.NoTunnel) {
			if v.Node(sender).InContact() {
				found = append(found, SilentPath{Receiver: n.ID, Sender: sender, InTunnel: i >= len(report.NoVXLAN)})
			}
		}
		for _, sender := range report.NoFullSize {
			// If the other end's own packets pass, it only has a smaller MTU, to which TCP adapts.
			other, hasResponded := reports[sender]
			isConfirmed := !hasResponded || slices.Contains(other.NoFullSize, n.ID)
			if isConfirmed && v.Node(sender).InContact() {
				found = append(found, SilentPath{Receiver: n.ID, Sender: sender, OnlyLarge: true})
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
