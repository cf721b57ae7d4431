package control

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanNodeUpdate replaces a node's spec. A change of role is a wish here: the
// node is made a manager, or is taken out of the consensus, afterwards.
func PlanNodeUpdate(v *state.View, ref string, version uint64, spec swarm.NodeSpec, startFirst *bool, peers []query.Peer) ([]state.Change, error) {
	old, err := query.FindNode(v, ref)
	if err != nil {
		return nil, err
	}
	if old.Spec.Role == swarm.NodeRoleManager && spec.Role == swarm.NodeRoleWorker {
		if err := checkDemotion(v, old, peers); err != nil {
			return nil, err
		}
	}
	if old.ViaTunnel && old.Spec.Role != swarm.NodeRoleManager && spec.Role == swarm.NodeRoleManager {
		return nil, apierr.Precondition("node %s cannot be a manager, because other nodes cannot connect to %s: "+
			"allow that port, then let the node leave and join again", query.NodeName(v, old.ID), old.Addr)
	}
	if version != old.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	n := *old
	n.Spec, n.Role = spec, old.CurrentRole()
	if n.Maintenance != "" && endsMaintenance(old.Spec, spec) {
		n.Maintenance, n.StartFirst = "", false
	}
	if startFirst != nil {
		n.StartFirst = *startFirst
	}
	n.StartFirst = n.StartFirst && spec.Availability == swarm.NodeAvailabilityDrain
	return []state.Change{state.Put(&n)}, nil
}

// PlanNodeDownAfter sets when a node is marked down.
func PlanNodeDownAfter(v *state.View, ref string, after time.Duration) ([]state.Change, error) {
	old, err := query.FindNode(v, ref)
	if err != nil || old.DownAfter == after {
		return nil, err
	}
	n := *old
	n.DownAfter = after
	return []state.Change{state.Put(&n)}, nil
}

// checkDemotion refuses to demote the last manager, and one without whom those
// that remain have no quorum.
func checkDemotion(v *state.View, n *state.Node, peers []query.Peer) error {
	others := 0
	for o := range v.Nodes() {
		if o.ID != n.ID && o.Spec.Role == swarm.NodeRoleManager {
			others++
		}
	}
	if others == 0 {
		return apierr.RPCPrecondition("attempting to demote the last manager of the swarm: promote another node first")
	}
	if !slices.ContainsFunc(peers, func(p query.Peer) bool { return p.NodeID == n.ID }) {
		return nil // not a member yet
	}
	members, reachable := 0, 0
	for _, p := range peers {
		peer := v.Node(p.NodeID)
		if p.NodeID == n.ID || peer != nil && peer.Spec.Role != swarm.NodeRoleManager {
			continue // on its way out
		}
		if p.Standby && !p.Answers() {
			continue // one that answers gets a vote if it is needed
		}
		members++
		if p.Answers() {
			reachable++
		}
	}
	if need := members/2 + 1; reachable < need {
		return apierr.RPCPrecondition("can't remove member from the raft: this would result in a loss of quorum: of the %d remaining managers only %d are reachable and %d are required. Restart or demote the unreachable managers first", members, reachable, need)
	}
	return nil
}

// PlanNodeRemoval takes a node out of the state. leaving says that nothing but its
// demotion, which is under way, is against that.
func PlanNodeRemoval(v *state.View, ref string, force bool, peers []query.Peer) (changes []state.Change, leaving bool, err error) {
	n, err := query.FindNode(v, ref)
	if err != nil {
		return nil, false, err
	}
	switch {
	case n.Spec.Role == swarm.NodeRoleManager:
		return nil, false, apierr.RPCPrecondition("node %s is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal", n.ID)
	case !force && n.Status.State != swarm.NodeStateDown:
		return nil, false, apierr.RPCPrecondition("node %s is not down and can't be removed: run `shoal leave` on it first, or use --force", n.ID)
	case slices.ContainsFunc(peers, func(p query.Peer) bool { return p.NodeID == n.ID }):
		return nil, true, apierr.RPCPrecondition("node %s is being demoted and is still a Raft member: see `shoal node inspect --pretty %s`", n.ID, n.ID)
	}
	return NodeDeletion(v, n.ID), false, nil
}

// NodeDeletion deletes a node and its attachments.
func NodeDeletion(v *state.View, nodeID string) []state.Change {
	changes := []state.Change{state.Delete(state.KindNode, nodeID)}
	for a := range v.AttachmentsOfNode(nodeID) { // nobody else would give their addresses back
		changes = append(changes, state.Delete(state.KindAttachment, a.ID))
	}
	return changes
}
