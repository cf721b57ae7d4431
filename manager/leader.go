package manager

import (
	"context"
	"time"

	"shoal/internal/tick"
	"shoal/manager/task/allocator"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state"
)

// lead runs the loops of one term. Each starts from the state alone; one that
// fails is restarted while the others continue.
func (m *Manager) lead(ctx context.Context) error {
	if err := m.found(ctx); err != nil {
		return err
	}
	if err := m.levels.migrate(ctx); err != nil {
		return err
	}
	if err := m.backups.EnsureKey(ctx); err != nil {
		return err
	}
	m.leader.Run(ctx)
	return ctx.Err()
}

// yieldWithoutAddress passes the leadership on while this manager has lost its address, if the others form a quorum.
// Raft would let it lead, because only the leader opens connections, but no node could reach it.
func (m *Manager) yieldWithoutAddress(ctx context.Context) error {
	for tick.Wait(ctx, time.Second) == nil {
		if m.leadsUnreached() && m.cfg.HasLostAddress() {
			err := m.store.TransferLeadership(ctx)
			m.log.Warn("transferring leadership, because this host no longer has its advertised address", "error", err)
		}
	}
	return ctx.Err()
}

// leadsUnreached reports whether a quorum of other managers follows this one, but the heartbeats of none arrive.
func (m *Manager) leadsUnreached() bool {
	const patience = 3 * dispatcher.Heartbeat // less than it takes to mark a node down
	voters := 0
	followers := 0
	for _, p := range m.store.Peers() {
		if !p.Voter {
			continue
		}
		voters++
		if p.ID == m.nodeID {
			continue
		}
		if m.dispatcher.Silence(p.ID) < patience {
			return false
		}
		if p.Reachable {
			followers++
		}
	}
	return followers > voters/2
}

// Founding are the first objects of a new cluster.
type Founding struct {
	Cluster *state.Cluster
	Node    *state.Node
	// HostNetworks are those of the first node; the ingress network avoids them.
	HostNetworks []allocator.HostNetwork
}

// found writes the first objects of a new cluster, unless they are there.
func (m *Manager) found(ctx context.Context) error {
	f := m.cfg.Founding
	if f == nil {
		return nil
	}
	return m.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if v.Cluster() != nil {
			return nil, nil
		}
		ingress, err := allocator.FirstIngress(f.Cluster, f.HostNetworks...)
		if err != nil {
			return nil, err
		}
		first := *f.Cluster
		first.FeatureLevel, first.FeatureVersion = m.cfg.Level, m.cfg.Version
		return []state.Change{state.Put(&first), state.Put(f.Node), state.Put(ingress)}, nil
	})
}
