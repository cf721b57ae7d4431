package state

import (
	"shoal/api/netpolicy"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// Peer returns the service as the network policies of others see it.
func (s *Service) Peer() netpolicy.Peer {
	peer := netpolicy.Peer{Service: s.Spec.Name, Stack: s.Spec.Labels[stackspec.Label]}
	if s.Spec.TaskTemplate.ContainerSpec == nil {
		return peer
	}
	for key, value := range s.Spec.TaskTemplate.ContainerSpec.Labels {
		if key == netpolicy.StackKey || !netpolicy.SelectableValue(value) {
			continue
		}
		if peer.Labels == nil {
			peer.Labels = map[string]string{}
		}
		peer.Labels[key] = value
	}
	return peer
}

// PolicyOwner returns the service whose network policy and name apply to the tasks of another:
// itself, or the original of a one-off task. It is nil if that does not exist.
func (v *View) PolicyOwner(serviceID string) *Service {
	s := v.Service(serviceID)
	if s != nil && s.OneOff.SharesPolicy() {
		return v.Service(s.OneOff.ServiceID)
	}
	return s
}

// OnHostNetwork reports whether the tasks share the network namespace of their nodes.
func (s *Service) OnHostNetwork() bool {
	return runspec.OnHostNetwork(s.Spec.TaskTemplate.Networks)
}
