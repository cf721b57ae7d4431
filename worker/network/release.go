package network

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"shoal/core/assignment"
)

// reuseDelay is how long a mesh address is avoided after its task has ended. It covers
// the time in which another node can be unreachable without being known as stale.
const reuseDelay = time.Minute

// noteReleasedLocked records the mesh addresses of local endpoints that f removes.
func (n *Network) noteReleasedLocked(f *assignment.Fabric) {
	var ids []string
	switch {
	case f.Full:
		ids = slices.Collect(maps.Keys(n.known.Endpoints)) // those that remain are in use anyway
	case f.Gone != nil:
		ids = f.Gone.Endpoints
	}
	for _, id := range ids {
		if e := n.known.Endpoints[id]; e.NodeID == n.cfg.NodeID && len(e.Mesh) > 0 {
			n.released[e.Mesh[0]] = time.Now()
		}
	}
}

// recentlyReleased returns the mesh addresses to which other nodes may still send.
func (n *Network) recentlyReleased() []netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.released, func(_ netip.Addr, at time.Time) bool { return time.Since(at) > reuseDelay })
	return slices.Collect(maps.Keys(n.released))
}
