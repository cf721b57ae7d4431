package dispatcher

import (
	"cmp"
	"net/netip"
	"slices"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// The endpoints of a service on the host network resolve on the default network of its stack,
// to the addresses of its nodes.

// namingNetwork returns the ID of that network, or "" for any other service, also a nil one.
func namingNetwork(v *state.View, s *state.Service) string {
	if s == nil || len(s.Endpoints) == 0 || !s.OnHostNetwork() {
		return ""
	}
	stack := s.Spec.Labels[stackLabel]
	if n := v.NetworkByName(stack + "_default"); n != nil && n.Spec.Labels[stackLabel] == stack {
		return n.ID
	}
	return ""
}

func servesOnHost(t *state.Task) bool {
	return t != nil && len(t.Networks) == 0 && t.Status.Available() && t.Desired < taskstate.Shutdown
}

func servingHosts(v *state.View, serviceID string) (addrs []netip.Addr) {
	for t := range v.TasksOfService(serviceID) {
		n := v.Node(t.NodeID)
		if peer, ok := peerOf(n); ok && up(n) && servesOnHost(t) {
			addrs = append(addrs, cmp.Or(peer.AdvertiseAddr, peer.Addr))
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

// touchHostServices adds the services that have only their names on a network.
func (m *fabricMail) touchHostServices(v *state.View, networkID string) {
	n := v.Network(networkID)
	if n == nil || n.Spec.Labels[stackLabel] == "" {
		return
	}
	for s := range v.ServicesOfStack(n.Spec.Labels[stackLabel]) {
		if namingNetwork(v, s) == networkID {
			touch(&m.services, s.ID)
		}
	}
}

// hostServiceLocked sends a service again if it is on the host network and has endpoints.
func (h *hub) hostServiceLocked(service *state.Service) {
	if networkID := namingNetwork(h.view, service); networkID != "" {
		h.each(false, []string{networkID}, func(s *session) { touch(&s.mail.fabric.services, service.ID) })
	}
}

func (h *hub) hostTaskLocked(older, newer *state.Task) {
	if servesOnHost(older) != servesOnHost(newer) {
		h.hostServiceLocked(h.view.Service(cmp.Or(newer, older).ServiceID))
	}
}

func (h *hub) hostNodeLocked(older, newer *state.Node) {
	was, _ := peerOf(older)
	is, _ := peerOf(newer)
	if up(older) == up(newer) && was.Addr == is.Addr && was.AdvertiseAddr == is.AdvertiseAddr {
		return
	}
	for t := range h.view.TasksOfNode(cmp.Or(newer, older).ID) {
		h.hostTaskLocked(nil, t)
	}
}
