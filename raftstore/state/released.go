package state

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"
)

// maxReleasedVIPs bounds the history; the oldest release is forgotten first.
const maxReleasedVIPs = 4096

// releasedVIPs is the history of virtual IPs that services gave up, sorted by
// address. Views share it, so it is copied on write.
//
// Every replica derives it from the entries it applies, so it survives a leader
// change. It is not part of snapshots or of the state hash and may differ between
// replicas: use it only to choose among addresses that are free.
type releasedVIPs []releasedVIP

type releasedVIP struct {
	addr  netip.Addr
	index uint64
}

// VIPReleasedAt returns the index of the update in which a service last released
// addr, or 0 if this replica knows of none.
func (v *View) VIPReleasedAt(addr netip.Addr) uint64 {
	if i, ok := v.tables.released.find(addr); ok {
		return v.tables.released[i].index
	}
	return 0
}

func (r releasedVIPs) find(addr netip.Addr) (int, bool) {
	return slices.BinarySearchFunc(r, addr, func(x releasedVIP, a netip.Addr) int { return x.addr.Compare(a) })
}

// after returns the history with the virtual IPs that e released.
func (r releasedVIPs) after(e Event) releasedVIPs {
	old, ok := e.Old.(*Service)
	if !ok {
		return r
	}
	var kept []swarm.EndpointVirtualIP
	if s, ok := e.New.(*Service); ok {
		kept = s.Endpoint.VirtualIPs
	}
	for _, vip := range old.Endpoint.VirtualIPs {
		if p, err := netip.ParsePrefix(vip.Addr); err == nil && !slices.Contains(kept, vip) {
			r = r.with(releasedVIP{p.Addr(), e.Index})
		}
	}
	return r
}

func (r releasedVIPs) with(vip releasedVIP) releasedVIPs {
	i, found := r.find(vip.addr)
	rest := r[i:]
	if found {
		rest = rest[1:]
	}
	r = slices.Concat(r[:i], releasedVIPs{vip}, rest)
	if len(r) <= maxReleasedVIPs {
		return r
	}
	oldest, _ := r.find(slices.MinFunc(r, func(a, b releasedVIP) int { return cmp.Compare(a.index, b.index) }).addr)
	return slices.Delete(r, oldest, oldest+1)
}
