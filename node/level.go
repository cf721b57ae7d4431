package node

import (
	"context"
	"fmt"
	"net/http"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/node/statedir"
	"shoal/raftstore/state"
	"shoal/worker/volume"
)

// tellLevel answers a manager's question which version of shoal runs here.
func (m *member) tellLevel(w http.ResponseWriter, r *http.Request) {
	wire.WriteJSON(w, api.Release{Version: m.cfg.Version, Level: m.cfg.Level})
}

// noteLevel remembers the cluster's feature level beside the log that holds what
// came with it.
func (m *member) noteLevel(v *state.View) {
	c := v.Cluster()
	if c == nil || c.CurrentLevel() == max(1, m.record.Load().Level) {
		return
	}
	m.remember(func(r *statedir.Record) { r.Level, r.LevelVersion = c.CurrentLevel(), c.FeatureVersion })
}

// awaitUpgrade waits for the end of a manager that is too old for its cluster:
// another version of shoal has to be started here, or the node becomes a worker,
// which it can be. Its containers run on, and its worker's part does.
func (m *member) awaitUpgrade(ctx context.Context, why error) error {
	m.log.Error("the manager is not running on this node", "error", why)
	m.node.setError(fmt.Errorf("the manager is not running on this node: %w", why))
	for m.role() == pki.RoleManager {
		changed := m.credential.Load().Changed()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// capabilities are those of this node's worker.
func (m *member) capabilities() []string {
	if _, hasVolumes := m.cfg.WorkerEngine.(volume.Host); m.cfg.WorkerEngine != nil && !hasVolumes {
		return assignment.Capabilities()
	}
	return append(assignment.Capabilities(), assignment.CapabilityVolumes)
}

// checkPeers refuses to start beside a daemon that is too old for this version, before anything on the host or
// in the cluster is changed. Once a start has found none, the managers refuse those that appear later.
func (m *member) checkPeers(ctx context.Context) error {
	record := m.record.Load()
	if record.PeerLevel >= api.OldestLevel {
		return nil
	}
	transport := manager.NewTransport(m.dialNode)
	defer transport.CloseIdleConnections()
	var isFinal bool
	var err error
	if hasLog := record.HasLog && m.checkLog() == nil; hasLog {
		isFinal, err = manager.CheckStoredCluster(ctx, m.replica(), transport)
	} else {
		isFinal, err = manager.CheckManagers(ctx, m.otherManagers(), transport)
	}
	if isFinal {
		m.remember(func(r *statedir.Record) { r.PeerLevel = api.OldestLevel })
	}
	return err
}

func (m *member) otherManagers() (addrs []string) {
	for _, peer := range m.managers() {
		if peer.NodeID != m.record.Load().NodeID {
			addrs = append(addrs, peer.Addr)
		}
	}
	return addrs
}
