package state

import (
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state/internal/released"
)

// VIPReleasedAt returns the index of the update in which a service last released
// addr, or 0 if this replica knows of none.
//
// Every replica derives the history from the entries it applies, so it survives a leader
// change. It is not part of snapshots or of the state hash and may differ between
// replicas: use it only to choose among addresses that are free.
func (v *View) VIPReleasedAt(addr netip.Addr) uint64 { return v.tables.released.At(addr) }

// withReleasedVIPs returns the history with the virtual IPs that e released.
func withReleasedVIPs(h released.History, e Event) released.History {
	old, ok := e.Old.(*Service)
	if !ok {
		return h
	}
	var kept []swarm.EndpointVirtualIP
	if s, ok := e.New.(*Service); ok {
		kept = s.Endpoint.VirtualIPs
	}
	for _, vip := range old.Endpoint.VirtualIPs {
		if p, err := netip.ParsePrefix(vip.Addr); err == nil && !slices.Contains(kept, vip) {
			h = h.With(p.Addr(), e.Index)
		}
	}
	return h
}
