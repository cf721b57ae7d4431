package query

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// SafeReplicas returns the lowest count, from want up, to which s can be scaled down without
// stopping a running replica in favor of one that is not running. Only a service with stable
// identities can need more than want, because it always keeps its lowest ordinals.
func SafeReplicas(v *state.View, s *state.Service, want int) int {
	if want >= s.Replicas() || !v.HasIdentity(s.ID, s.Revision) {
		return want
	}
	running := map[int]bool{}
	for t := range v.TasksOfService(s.ID) {
		n := v.Node(t.NodeID)
		if t.Desired == taskstate.Running && t.Status.State == taskstate.Running && n != nil && n.Status.State != swarm.NodeStateDown {
			running[t.Slot] = true
		}
	}
	count, kept := want, 0
	for slot := 1; slot <= s.Replicas() && kept < want; slot++ {
		if running[slot] {
			count, kept = max(count, slot), kept+1
		}
	}
	return count
}
