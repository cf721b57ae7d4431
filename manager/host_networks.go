package manager

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"shoal/internal/noderpc"
	"shoal/manager/allocator"
	"shoal/manager/binding"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// PathHostNetworks is where any node lists its host's networks, as a JSON array of prefixes.
const PathHostNetworks = "/rpc/host-networks"

const (
	// hostNetworksTimeout is the most that unresponsive nodes delay a new network.
	hostNetworksTimeout = 2 * time.Second
	maxHostNetworkBytes = 1 << 20
)

// hostNetworks asks the nodes which networks their hosts use. Nodes that are
// down, slow or too old to know the call are left out.
func (m *Manager) hostNetworks(ctx context.Context) (found []allocator.HostNetwork) {
	if m.nodes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hostNetworksTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(slices.Collect(m.store.View().Nodes()), func(n *state.Node) bool { return binding.Down(n) || n.Addr == "" })
	list := func(ctx context.Context, n *state.Node) ([]netip.Prefix, error) {
		return noderpc.Call[[]netip.Prefix](ctx, m.nodes.RoundTrip, noderpc.Get(n.Addr, PathHostNetworks), maxHostNetworkBytes)
	}
	var failure error
	for i, r := range noderpc.Each(ctx, noderpc.Fanout[*state.Node]{Nodes: nodes}, list) {
		n := nodes[i]
		if r.Err != nil {
			failure = fmt.Errorf("node %s: %w", n.ID, r.Err)
			continue
		}
		for _, p := range r.Value {
			found = append(found, allocator.HostNetwork{Node: cmp.Or(n.Description.Hostname, n.ID), Prefix: p.Masked()})
		}
	}
	if failure != nil {
		m.log.Warn("choosing subnets without the routes of some nodes", "err", failure)
	}
	return found
}

// withHostNetworks starts a controller that creates networks once this manager knows which
// subnets to avoid. It may have to continue an operation that another leader accepted.
func (m *Manager) withHostNetworks(run controller.Controller) controller.Controller {
	return func(ctx context.Context) error {
		m.store.View().NoteHostNetworks(m.hostNetworks(ctx))
		return run(ctx)
	}
}
