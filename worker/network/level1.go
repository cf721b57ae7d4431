package network

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/overlay"
	"shoal/worker/engine"
)

// groupSyncTime limits how long an unresponsive engine delays the data plane.
const groupSyncTime = 5 * time.Second

// isLevel1 reports whether an overlay's bridge was created at feature level 1.
func isLevel1(local engine.Network) bool {
	return local.Internal && local.Labels[InternalLabel] == "false"
}

// syncGatewayGroups lets containers that share a level 1 overlay reach each
// other on the gateway network. That is their first network, so the engine
// resolves their container names and hostnames to addresses there.
func (n *Network) syncGatewayGroups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, groupSyncTime)
	defer cancel()
	n.grouping.Lock()
	defer n.grouping.Unlock()
	if n.cfg.Containers == nil || n.converted {
		return nil
	}
	groups, err := n.readGatewayGroups(ctx)
	if err != nil {
		return fmt.Errorf("inspect networks of feature level 1: %w", err)
	}
	n.converted = len(groups) == 0
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.EqualFunc(groups, n.gatewayGroups, slices.Equal) {
		n.gatewayGroups = groups
		n.renewLocked()
	}
	return nil
}

// readGatewayGroups returns one group, possibly empty, for each level 1 overlay.
func (n *Network) readGatewayGroups(ctx context.Context) (groups [][]netip.Addr, err error) {
	list, err := n.cfg.Engine.Networks(ctx, ClusterLabel, n.cfg.ClusterID)
	if err != nil || !slices.ContainsFunc(list, isLevel1) {
		return nil, err
	}
	gateway, overlays := &engine.Network{}, map[string][]string{}
	for _, local := range list {
		switch got, err := n.cfg.Engine.InspectNetwork(ctx, local.ID); {
		case errdefs.IsNotFound(err):
		case err != nil:
			return nil, err
		case local.Bridge == overlay.MeshBridge:
			gateway = got
		case isLevel1(local):
			overlays[local.ID] = got.Containers
		}
	}
	for _, id := range slices.Sorted(maps.Keys(overlays)) {
		var group []netip.Addr
		for _, container := range overlays[id] {
			group = append(group, gateway.Addrs[container]...)
		}
		groups = append(groups, group)
	}
	return groups, nil
}
