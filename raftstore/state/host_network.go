package state

import (
	"net/netip"
	"sync/atomic"
)

// HostNetwork is a network outside the cluster in which a node has an address or
// to which it has a route. Tasks on an overlapping subnet cannot reach it.
type HostNetwork struct {
	Node   string // hostname
	Prefix netip.Prefix
}

// hostNetworks is shared by all views of one replica.
type hostNetworks = atomic.Pointer[[]HostNetwork]

// HostNetworks returns what was last passed to NoteHostNetworks on this replica, so that
// plans of controllers know what only the nodes can tell.
//
// Like VIPReleasedAt, it is not replicated: use it only to choose among subnets that are free.
func (v *View) HostNetworks() []HostNetwork {
	if list := v.tables.hostNetworks.Load(); list != nil {
		return *list
	}
	return nil
}

// NoteHostNetworks records what the nodes have reported, for all views of this replica.
// An empty list means that no node responded, and is ignored.
func (v *View) NoteHostNetworks(list []HostNetwork) {
	if len(list) > 0 {
		v.tables.hostNetworks.Store(&list)
	}
}
