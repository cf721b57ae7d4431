package api

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

// presentNode is what clients see of a node. Only members of the consensus
// have a manager status.
func presentNode(n *state.Node, peers []Peer) api.Node {
	out := api.Node{Node: n.Node}
	if out.Spec.Labels == nil {
		out.Spec.Labels = map[string]string{}
	}
	if p := peerOf(peers, n.ID); p != nil {
		status := &api.ManagerStatus{ManagerStatus: swarm.ManagerStatus{Leader: p.Leader, Addr: cmp.Or(p.Addr, n.Addr)}, Standby: p.Standby}
		status.Reachability = swarm.ReachabilityUnreachable
		if p.answers() {
			status.Reachability = swarm.ReachabilityReachable
		}
		out.ManagerStatus = status
	}
	return out
}

func peerOf(peers []Peer, nodeID string) *Peer {
	if i := slices.IndexFunc(peers, func(p Peer) bool { return p.NodeID == nodeID }); i >= 0 {
		return &peers[i]
	}
	return nil
}

func (p Peer) answers() bool { return p.Reachable || p.Leader }

// voteText says of a manager why it has no vote, or that its vote is missed, and
// what would help. Both are empty if there is nothing to say.
func voteText(v *state.View, n *state.Node, peers []Peer) (text, fix string) {
	p, c := peerOf(peers, n.ID), v.Cluster()
	if p == nil || c == nil || n.Spec.Role != swarm.NodeRoleManager {
		return "", ""
	}
	after := c.StandbyTime()
	if p.Standby {
		if !p.answers() {
			return "non-voting manager: quorum is not affected", ""
		}
		return fmt.Sprintf("non-voting manager: becomes a voter when needed, such as when a voter has been down for %s", after), ""
	}
	if p.answers() {
		return "", ""
	}
	voters, there, heirs := 0, 0, 0
	for _, p := range peers {
		switch {
		case p.Standby && p.answers():
			heirs++
		case !p.Standby:
			voters++
			if p.answers() {
				there++
			}
		}
	}
	text = fmt.Sprintf("voting manager is unreachable: %d of %d managers are reachable, and the cluster can tolerate %d more failures", there, voters, max(0, there-voters/2-1))
	if heirs > 0 && !n.DownSince.IsZero() {
		return text + ". A non-voting manager replaces it at " + n.DownSince.Add(after).UTC().Format(time.RFC3339), ""
	}
	return text, fmt.Sprintf("run `shoal node promote NODE` to add a manager that takes over the vote after %s of downtime, or `shoal node demote %s` if this one is permanently lost", after, cmp.Or(n.Description.Hostname, n.ID))
}
