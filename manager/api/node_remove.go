package api

import (
	"net/http"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// demotionWait is how long a node's removal waits until the others go on without
// the manager that it was: usually well below a second.
const demotionWait = 30 * time.Second

// removeNode waits for a demotion that has just been asked for: who gives up a
// lost manager types one command after the other.
func (a *API) removeNode(w http.ResponseWriter, r *http.Request) error {
	ref, force := r.PathValue("id"), looseBool(r, "force")
	return a.writeOnceFree(w, r, demotionWait, func(v *state.View) (changes []state.Change, o outcome, leaving bool, err error) {
		changes, leaving, err = planNodeRemoval(v, ref, force, a.config.Peers())
		if cluster := v.Cluster(); err == nil && cluster != nil && a.config.NodeRemoved != nil {
			changes = append(changes, state.Put(a.config.NodeRemoved(cluster)))
		}
		return changes, outcome{status: http.StatusOK}, leaving, err
	})
}

// planNodeRemoval takes a node out of the state. leaving says that nothing but its
// demotion, which is under way, is against that.
func planNodeRemoval(v *state.View, ref string, force bool, peers []Peer) (changes []state.Change, leaving bool, err error) {
	n, err := findNode(v, ref)
	if err != nil {
		return nil, false, err
	}
	switch {
	case n.Spec.Role == swarm.NodeRoleManager:
		return nil, false, rpcPrecondition("node %s is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal", n.ID)
	case !force && n.Status.State != swarm.NodeStateDown:
		return nil, false, rpcPrecondition("node %s is not down and can't be removed: run `shoal leave` on it first, or use --force", n.ID)
	case slices.ContainsFunc(peers, func(p Peer) bool { return p.NodeID == n.ID }):
		return nil, true, rpcPrecondition("node %s is being demoted and is still a Raft member: see `shoal node inspect --pretty %s`", n.ID, n.ID)
	}
	changes = []state.Change{state.Delete(state.KindNode, n.ID)}
	for a := range v.AttachmentsOfNode(n.ID) { // nobody else would give their addresses back
		changes = append(changes, state.Delete(state.KindAttachment, a.ID))
	}
	return changes, false, nil
}
