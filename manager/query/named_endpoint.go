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
	for n := range v.Nodes() {
		if n.Status.State == swarm.NodeStateReady && !slices.Contains(n.Capabilities, assignment.CapabilityEndpoints) {
			names = append(names, HostnameOf(v, n.ID))
		}
	}
	slices.Sort(names)
	return Bounded(names)
}
