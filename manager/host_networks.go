package manager

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"shoal/core/noderpc"
	"shoal/manager/task/allocator"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PathHostNetworks is where any node lists its host's networks, as a JSON array of prefixes.
const PathHostNetworks = "/rpc/host-networks"

const (
	// hostNetworksTimeout is the most that unresponsive nodes delay a new network.
	hostNetworksTimeout = noderpc.CallTime
	maxHostNetworkBytes = 1 << 20
)

// hostNetworks asks the nodes which networks their hosts use. Nodes that are
// down, slow or too old to know the call are left out.
func (c *nodeClient) hostNetworks(ctx context.Context) (found []allocator.HostNetwork) {
	if c.byAddr == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hostNetworksTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(slices.Collect(c.store.View().Nodes()), func(n *state.Node) bool { return binding.Down(n) || n.Addr == "" })
	list := func(ctx context.Context, n *state.Node) ([]netip.Prefix, error) {
		return noderpc.Call[[]netip.Prefix](ctx, c.byAddr.RoundTrip, noderpc.Get(n.DialAddr(), PathHostNetworks), maxHostNetworkBytes)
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
		c.log.Warn("choosing subnets without the routes of some nodes", "err", failure)
	}
	return found
}
