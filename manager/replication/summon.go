package replication

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/net/pki"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// PathManagers is where any node is told who the managers are; its parameter
// ParamEra has the era of their cluster.
const (
	PathManagers = "/rpc/managers"
	ParamEra     = "era"
)

const (
	// summonEvery is how often nodes that are missing are called.
	summonEvery = 5 * time.Second
	// A new leader calls more often at first, and also the nodes that are not down yet, so that they return in time.
	firstSummonEvery = 2 * time.Second
	firstSummons     = 5
	// summonTime is what one of them gets to answer, and summonAtOnce how many are
	// called at a time.
	summonTime   = noderpc.CallTime
	summonAtOnce = 32
)

// Summon tells nodes that have no session where the managers are. Those they
// know may all be gone: the cluster was restored on another host, or its only
// manager has another address.
func (m *Membership) Summon(ctx context.Context) error {
	if m.Nodes == nil {
		<-ctx.Done()
		return ctx.Err()
	}
	tick := time.NewTicker(firstSummonEvery)
	defer tick.Stop()
	for round := 0; ; round++ {
		if round == firstSummons {
			tick.Reset(summonEvery)
		}
		view := m.Store.View()
		managers := managersOf(view, m.Store.Peers())
		nodes := slices.DeleteFunc(slices.Collect(view.Nodes()), func(n *state.Node) bool {
			isLate := round > 0 && n.Addr != "" && m.Missing(n.ID)
			return !missed(n) && !isLate
		})
		all := noderpc.Fanout[*state.Node]{Nodes: nodes, Timeout: summonTime, AtOnce: summonAtOnce}
		_ = all.Run(ctx, func(ctx context.Context, n *state.Node) error { // a node that fails is called again
			path := fmt.Sprintf("%s?%s=%d", PathManagers, ParamEra, view.Cluster().Era)
			err := noderpc.Send(ctx, m.Nodes.RoundTrip, noderpc.Post(n.DialAddr(), path, managers))
			if err == nil {
				m.Found(n.ID)
			}
			return err
		})
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// missed reports whether a node is not there.
func missed(n *state.Node) bool { return n.Addr != "" && !n.InContact() }

func managersOf(v *state.View, peers []raftstore.Peer) (list []pki.Manager) {
	for _, p := range peers {
		if v.Node(p.ID) != nil {
			list = append(list, pki.Manager{NodeID: p.ID, Addr: p.Addr})
		}
	}
	return list
}
