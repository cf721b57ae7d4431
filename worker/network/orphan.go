package network

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"shoal/api/assignment"
	"shoal/internal/taskstate"
)

// After a cluster restore or a long absence, a node runs tasks that the managers do not know.
// Their endpoints stay in the data plane until they have stopped, because policies depend on them.

// SetTaskState records the state of a task of this node.
func (n *Network) SetTaskState(taskID string, state taskstate.State) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !state.Terminal() {
		n.active[taskID] = true
		return
	}
	delete(n.active, taskID)
	if _, ok := n.orphans[taskID]; ok {
		delete(n.orphans, taskID)
		n.renewLocked()
	}
}

// noteOrphansLocked compares what is known with what was before.
func (n *Network) noteOrphansLocked(before assignment.Known) {
	for id := range n.active {
		e, had := before.Endpoints[id]
		_, has := n.known.Endpoints[id]
		if had && !has && before.Services[cmp.Or(before.Services[e.ServiceID].PolicyOwner, e.ServiceID)].Policy != nil {
			e.Serving, e.Candidate = false, false
			n.orphans[id] = e
		}
	}
	// The rules of an orphan must not apply to the next owner of its address.
	maps.DeleteFunc(n.orphans, func(_ string, orphan assignment.Endpoint) bool {
		own := overlayAddrs(orphan)
		for _, e := range n.known.Endpoints {
			if slices.ContainsFunc(overlayAddrs(e), func(a netip.Addr) bool { return slices.Contains(own, a) }) {
				return true
			}
		}
		return false
	})
}

func overlayAddrs(e assignment.Endpoint) (addrs []netip.Addr) {
	for _, on := range e.Networks {
		addrs = append(addrs, on.Addrs...)
	}
	return addrs
}
