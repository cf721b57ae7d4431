package manager

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore"
)

// Resign has this manager made a worker, and waits until the others have taken
// it out of the consensus.
func (m *Manager) Resign(ctx context.Context) error {
	var node swarm.Node
	if err := m.toLeader.call(ctx, http.MethodGet, "/nodes/"+m.nodeID, nil, nil, &node); err != nil {
		return err
	}
	node.Spec.Role = swarm.NodeRoleWorker
	version := url.Values{"version": {strconv.FormatUint(node.Version.Index, 10)}}
	if err := m.toLeader.call(ctx, http.MethodPost, "/nodes/"+m.nodeID+"/update", version, node.Spec, nil); err != nil {
		return err
	}
	for {
		changed := m.LeaderChanged()
		isPeer := slices.ContainsFunc(m.store.Peers(), func(p raftstore.Peer) bool { return p.ID == m.nodeID })
		// It may not have heard of its removal, but is a worker only after that.
		if !isPeer || m.cfg.Credential.Identity().Role != pki.RoleManager {
			return nil
		}
		select {
		case <-changed:
		case <-retryAfter(m.nodeID):
		case <-ctx.Done():
			return errors.New("this manager has not been removed from Raft yet")
		}
	}
}
