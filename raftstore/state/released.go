package state

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"
)

// VIPReleasedAt returns the index of the update in which a service last released
// addr, or 0 if this replica knows of none.
//
// Every replica derives the history from the entries it applies, so it survives a leader
// change. It is not part of snapshots or of the state hash and may differ between
// replicas: use it only to choose among addresses that are free.
func (v *View) VIPReleasedAt(addr netip.Addr) uint64 { return v.tables.released.At(addr) }

// withReleasedVIPs returns the history with the virtual IPs that e released.
func withReleasedVIPs(h releasedVIPs, e Event) releasedVIPs {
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

// maxReleasedVIPs bounds a history; the oldest release is forgotten first.
const maxReleasedVIPs = 4096

// releasedVIPs is sorted by address. It is immutable, so that views can share it.
type releasedVIPs []releasedVIP

type releasedVIP struct {
	addr  netip.Addr
	index uint64
}

// At returns the index at which addr was last released, or 0.
func (h releasedVIPs) At(addr netip.Addr) uint64 {
	if i, ok := h.find(addr); ok {
		return h[i].index
	}
	return 0
}

func (h releasedVIPs) find(addr netip.Addr) (int, bool) {
	return slices.BinarySearchFunc(h, addr, func(e releasedVIP, a netip.Addr) int { return e.addr.Compare(a) })
}

// With returns a history in which addr was released at index.
func (h releasedVIPs) With(addr netip.Addr, index uint64) releasedVIPs {
	i, found := h.find(addr)
	rest := h[i:]
	if found {
		rest = rest[1:]
	}
	h = slices.Concat(h[:i], releasedVIPs{{addr, index}}, rest)
	if len(h) <= maxReleasedVIPs {
		return h
	}
	oldest, _ := h.find(slices.MinFunc(h, func(a, b releasedVIP) int { return cmp.Compare(a.index, b.index) }).addr)
	return slices.Delete(h, oldest, oldest+1)
}
