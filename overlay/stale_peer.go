package overlay

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	"shoal/core/assignment"
	"shoal/overlay/filter"
)

// stalePeers restricts each unreachable node to the local endpoints that were already
// serving in the last state it confirmed. It cannot know a later one, so whatever it sends
// to such an address was meant for a previous owner.
func (p *planner) stalePeers(endpoints []assignment.Endpoint) {
	var local []*assignment.Endpoint
	for i := range endpoints {
		// A node that has missed a blue-green switch still uses the retained tasks.
		if e := &endpoints[i]; e.NodeID == p.nodeID && (ready(e) || e.Inactive && e.Since != 0) {
			local = append(local, e)
		}
	}
	for _, peer := range p.staleSenders() {
		stale := filter.StalePeer{Mark: markOf(peer), Sources: []netip.Addr{peer.Addr, p.tunnelAddr(peer)}}
		for _, e := range local {
			if e.Since > peer.StaleAfter {
				continue
			}
			stale.Allowed = append(stale.Allowed, e.Mesh...)
			for _, at := range e.Networks {
				stale.Allowed = append(stale.Allowed, at.Addrs...)
			}
		}
		p.w.filter.Stale = append(p.w.filter.Stale, stale)
	}
}

// staleSenders returns the stale peers, except those whose address has gone to a node with
// newer state, as when a host leaves the cluster and joins it again.
func (p *planner) staleSenders() (stale []assignment.Peer) {
	newest := make(map[netip.Addr]uint64, len(p.known.Peers))
	for _, peer := range p.known.Peers {
		newest[peer.Addr] = max(newest[peer.Addr], cmp.Or(peer.StaleAfter, math.MaxUint64))
		if peer.StaleAfter != 0 && peer.NodeID != p.nodeID && peer.Index != 0 {
			stale = append(stale, peer)
		}
	}
	slices.SortFunc(stale, func(a, b assignment.Peer) int { return a.Index - b.Index })
	return slices.DeleteFunc(stale, func(peer assignment.Peer) bool { return peer.StaleAfter < newest[peer.Addr] })
}

// markOf is the packet mark of traffic from a peer.
func markOf(peer assignment.Peer) uint32 {
	return uint32(markBase | peer.Index) //nolint:gosec // indexes are small
}
