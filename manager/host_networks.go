package manager

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/manager/allocator"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// PathHostNetworks is where any node lists its host's networks, as a JSON array of prefixes.
const PathHostNetworks = "/rpc/host-networks"

const (
	// hostNetworksTimeout is the most that unresponsive nodes delay a new network.
	hostNetworksTimeout = 2 * time.Second
	hostNetworksAtOnce  = 256
	maxHostNetworkBytes = 1 << 20
)

// hostNetworks asks the nodes which networks their hosts use. Nodes that are
// down, slow or too old to know the call are left out.
func (m *Manager) hostNetworks(ctx context.Context) []allocator.HostNetwork {
	if m.nodes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hostNetworksTimeout)
	defer cancel()
	nodes := slices.Collect(m.store.View().Nodes())
	found := make([][]allocator.HostNetwork, len(nodes))
	var g errgroup.Group
	g.SetLimit(hostNetworksAtOnce)
	for i, n := range nodes {
		if n.Status.State == swarm.NodeStateDown || n.Addr == "" {
			continue
		}
		g.Go(func() error {
			prefixes, err := m.hostNetworksOf(ctx, n)
			if err != nil {
				return fmt.Errorf("node %s: %w", n.ID, err)
			}
			for _, p := range prefixes {
				found[i] = append(found[i], allocator.HostNetwork{Node: cmp.Or(n.Description.Hostname, n.ID), Prefix: p.Masked()})
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		m.log.Warn("choosing subnets without the routes of some nodes", "err", err)
	}
	return slices.Concat(found...)
}

// withHostNetworks starts a controller that creates networks once this manager knows which
// subnets to avoid. It may have to continue an operation that another leader accepted.
func (m *Manager) withHostNetworks(run controller.Controller) controller.Controller {
	return func(ctx context.Context) error {
		m.store.View().NoteHostNetworks(m.hostNetworks(ctx))
		return run(ctx)
	}
}

func (m *Manager) hostNetworksOf(ctx context.Context, n *state.Node) (prefixes []netip.Prefix, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+n.Addr+PathHostNetworks, nil)
	if err != nil {
		return nil, err
	}
	response, err := m.nodes.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("list host networks: %s: %w", response.Status, errdefs.ErrUnavailable)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxHostNetworkBytes)).Decode(&prefixes)
	return prefixes, err
}
