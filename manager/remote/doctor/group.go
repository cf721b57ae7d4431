package doctor

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/overlay/check"
	"shoal/raftstore/state"
)

const (
	// maxGroup is how many nodes test each other. Testing all pairs would load each node, the leader too,
	// in proportion to the size of the cluster.
	maxGroup = 8
	// maxRounds limits the duration. A cluster with more groups than this has several examined at once.
	maxRounds = 8
)

// groupsOf sorts the managers to the front and splits the nodes into groups of nearly equal size.
func groupsOf(v *state.View, asked []check.Asked) (groups [][]check.Asked) {
	rank := func(a check.Asked) int {
		if isManager(v, a.NodeID) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(asked, func(a, b check.Asked) int { return rank(a) - rank(b) })
	for left := divideUp(len(asked), maxGroup); left > 0; left-- {
		size := divideUp(len(asked), left)
		groups = append(groups, asked[:size])
		asked = asked[size:]
	}
	return groups
}

func divideUp(a, b int) int { return (a + b - 1) / b }

func isManager(v *state.View, nodeID string) bool {
	return v.Node(nodeID).CurrentRole() == swarm.NodeRoleManager
}

// peersOf returns the nodes of a group and all managers. Those outside the group answer only on their cluster port.
func peersOf(v *state.View, group []check.Asked) (peers []check.Peer) {
	inGroup := map[string]bool{}
	for _, a := range group {
		peers = append(peers, a.Peer)
		inGroup[a.NodeID] = true
	}
	for n := range v.Nodes() {
		if isManager(v, n.ID) && !inGroup[n.ID] {
			peers = append(peers, check.Peer{NodeID: n.ID, Addr: n.DialAddr(), DataPath: n.DataPathAddr})
		}
	}
	return peers
}
