package overlay

import (
	"net/netip"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/core/assignment"
)

// Two connected stacks may both have a service called db. Each must keep reaching its own.

// ownNetworksFirst moves the networks of other stacks to the end, and returns the number of those before them.
func ownNetworksFirst(networks []assignment.Network, stack string) int {
	var own, others []assignment.Network
	for _, n := range networks {
		if owner := n.Labels[stackspec.Label]; stack != "" && owner != "" && owner != stack {
			others = append(others, n)
		} else {
			own = append(own, n)
		}
	}
	copy(networks, slices.Concat(own, others))
	return len(own)
}

// preferOwner removes the endpoints of other stacks from the names that the network's own stack uses.
func (m *members) preferOwner(network assignment.Network, domains map[string][]provider) {
	owner := network.Labels[stackspec.Label]
	if network.Name != owner+"_default" {
		return
	}
	aliases := map[string]bool{}
	for _, s := range m.services {
		for _, alias := range s.on.Aliases {
			if s.service.Stack == owner {
				aliases[strings.ToLower(alias)] = true
			}
		}
	}
	for name, providers := range domains {
		own := slices.DeleteFunc(slices.Clone(providers), func(p provider) bool { return p.service.Stack != owner })
		if len(own) > 0 {
			domains[name] = own
		} else if aliases[name] {
			delete(domains, name)
		}
	}
}

// addHosts lets the nodes of a service on the host network stand in for its tasks.
func (m *members) addHosts(s assignment.Service) {
	for _, addr := range s.Hosts {
		task := &assignment.Endpoint{ID: addr.String(), ServiceID: s.ID, Name: s.Name, Serving: true}
		m.add(endpointOn{endpoint: task, service: s.Name, on: &assignment.EndpointNetwork{Addrs: []netip.Addr{addr}}})
	}
}
