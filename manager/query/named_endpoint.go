package query

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/assignment"
	"shoal/raftstore/state"
)

// NodesWithoutEndpoints returns the names of the ready nodes whose version of shoal ignores
// the endpoints of services. Names and ports are resolved on the client's node.
func NodesWithoutEndpoints(v *state.View) (names []string) {
	return NodesWithout(v, assignment.CapabilityEndpoints)
}

// NodesIgnoringPolicy returns the names of the nodes that run a task of a service and enforce no network policy.
func NodesIgnoringPolicy(v *state.View, serviceID string) (names []string) {
	for t := range v.TasksOfService(serviceID) {
		n := v.Node(t.NodeID)
		if n != nil && !t.Status.State.Terminal() && !slices.Contains(n.Capabilities, assignment.CapabilityNetworkPolicy) {
			names = append(names, HostnameOf(v, n.ID))
		}
	}
	slices.Sort(names)
	return Bounded(slices.Compact(names))
}

// NodesWithout returns the names of the ready nodes that lack a capability.
func NodesWithout(v *state.View, capability string) (names []string) {
	for n := range v.Nodes() {
		if n.Status.State == swarm.NodeStateReady && !slices.Contains(n.Capabilities, capability) {
			names = append(names, HostnameOf(v, n.ID))
		}
	}
	slices.Sort(names)
	return Bounded(names)
}
