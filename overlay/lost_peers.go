package overlay

import (
	"cmp"
	"net/netip"
	"slices"

	"shoal/core/assignment"
)

// markLost keeps the tasks on lost peers out of the names that stand for all tasks of a service,
// if that leaves one. The names of single tasks still resolve.
func (m *members) markLost(k assignment.Known) {
	if len(k.LostPeers) == 0 {
		return
	}
	lostHosts := map[netip.Addr]bool{}
	for id := range k.LostPeers {
		lostHosts[cmp.Or(k.Peers[id].AdvertiseAddr, k.Peers[id].Addr)] = true
	}
	isLost := func(e endpointOn) bool {
		isHost := e.endpoint.NodeID == "" && len(e.on.Addrs) > 0 // see addHosts
		return k.LostPeers[e.endpoint.NodeID] || isHost && lostHosts[e.on.Addrs[0]]
	}
	hasOthers := map[string]bool{}
	for _, e := range m.endpoints {
		if e.endpoint.Serving && !isLost(e) {
			hasOthers[e.endpoint.ServiceID] = true
		}
	}
	for i, e := range m.endpoints {
		if service := e.endpoint.ServiceID; service != "" && hasOthers[service] && isLost(e) {
			m.endpoints[i].avoided = true
			m.tasks[service] = slices.DeleteFunc(m.tasks[service], func(a netip.Addr) bool { return slices.Contains(e.on.Addrs, a) })
		}
	}
}
