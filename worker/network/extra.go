package network

import (
	"context"
	"maps"
	"slices"

	"shoal/core/assignment"
)

// SetExtra adds networks, services and endpoints that the managers do not know
// to this node, in place of earlier ones, and waits until they are in effect.
// They are not stored.
func (n *Network) SetExtra(ctx context.Context, extra assignment.Fabric) error {
	n.mu.Lock()
	n.extra = extra
	n.renewLocked()
	generation := n.plane
	n.mu.Unlock()
	if err := n.inEffect(ctx, generation); err != nil {
		return err
	}
	return n.sweep(ctx)
}

// effective returns the fabric with this node's own additions.
func (n *Network) effective() assignment.Known {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.effectiveLocked()
}

func (n *Network) effectiveLocked() assignment.Known {
	k := n.known.With(n.extra).With(assignment.Fabric{Endpoints: slices.Collect(maps.Values(n.orphans))})
	k.FormerOwners = n.formerOwners
	k.LostPeers = n.lostPeers
	k.Local = map[string]assignment.LocalOptions{}
	maps.Copy(k.Local, n.attachmentOptions)
	maps.Copy(k.Local, n.taskOptions)
	return k
}

// Outdated returns the names of the overlays whose bridge on this node was
// created by version 0.1.0 and is still in use. Their containers are on the gateway network too, outside network policies.
func (n *Network) Outdated(ctx context.Context) (names []string, err error) {
	list, err := n.cfg.Engine.Networks(ctx, ClusterLabel, n.cfg.ClusterID)
	for _, local := range list {
		if local.Internal && local.Labels[InternalLabel] == "false" {
			names = append(names, local.Name)
		}
	}
	return names, err
}

// FabricConfig waits for the cluster's network settings, or until ctx ends.
func (n *Network) FabricConfig(ctx context.Context) assignment.FabricConfig {
	k, _ := n.await(ctx, func(k assignment.Known) string {
		if !k.Config.Pool.IsValid() {
			return "the network settings"
		}
		return ""
	})
	return k.Config
}
