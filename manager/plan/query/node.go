package query

import (
	"cmp"
	"iter"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

// PresentNode is what clients see of a node. Only members of the consensus
// have a manager status.
func PresentNode(n *state.Node, peers []Peer) api.Node {
	out := api.Node{Node: n.Node, Taints: n.Taints, DownAfter: n.DownAfter, ViaTunnel: n.ViaTunnel, Left: n.Left}
	if out.Spec.Labels == nil {
		out.Spec.Labels = map[string]string{}
	}
	if p := PeerOf(peers, n.ID); p != nil {
		status := &api.ManagerStatus{Leader: p.Leader, Addr: cmp.Or(p.Addr, n.Addr), Standby: p.Standby}
		status.Reachability = swarm.ReachabilityUnreachable
		if p.Answers() {
			status.Reachability = swarm.ReachabilityReachable
		}
		out.ManagerStatus = status
	}
	return out
}

// PeerOf returns the Raft member with a node ID, or nil.
func PeerOf(peers []Peer, nodeID string) *Peer {
	if i := slices.IndexFunc(peers, func(p Peer) bool { return p.NodeID == nodeID }); i >= 0 {
		return &peers[i]
	}
	return nil
}

// Answers reports whether the manager is reachable.
func (p Peer) Answers() bool { return p.Reachable || p.Leader }

// Peer is a manager as the consensus sees it.
type Peer struct {
	NodeID    string
	Addr      string // host:port of its cluster listener
	Leader    bool
	Reachable bool
	Standby   bool // it has no vote
	// WriteFailed means that it cannot store changes. Only the leader knows that.
	WriteFailed bool
}

// NodesFiltered yields the nodes that match the filters of a node list.
func NodesFiltered(v *state.View, f Filter, roles, memberships []string) iter.Seq[*state.Node] {
	return func(yield func(*state.Node) bool) {
		if len(memberships) > 0 && !slices.Contains(memberships, "accepted") {
			return // nobody waits for admission: a token admits at once
		}
		for n := range byPrefixes(f.values("id"), v.NodesByPrefix) {
			if !f.prefix("name", n.Description.Hostname) || !f.Labels("label", n.Description.Engine.Labels) ||
				!f.Labels("node.label", n.Spec.Labels) || len(roles) > 0 && !slices.Contains(roles, string(n.Spec.Role)) {
				continue
			}
			if !yield(n) {
				return
			}
		}
	}
}
