package image

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// LastCopies returns the built images that would be unavailable without a node. If that node
// cannot be asked, they are all those that no other node has.
func LastCopies(ctx context.Context, v *state.View, nodeID string, ask InventoryFunc) []api.BuiltImage {
	images := query.BuiltImages(v)
	if len(images) == 0 {
		return nil
	}
	nodes := slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *state.Node) bool {
		return n.ID != nodeID && n.Spec.Availability == swarm.NodeAvailabilityDrain // it may be removed too
	})
	all := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: askTime}
	replies := noderpc.Each(ctx, all, func(ctx context.Context, n *state.Node) (assignment.ImageInventory, error) {
		return ask(ctx, n.ID)
	})
	for i, r := range replies {
		if r.Err != nil {
			continue
		}
		images = slices.DeleteFunc(images, func(image api.BuiltImage) bool {
			held := slices.Contains(r.Value.Permanent, image.ID) || slices.Contains(r.Value.Collectable, image.ID)
			if nodes[i].ID == nodeID {
				return !held
			}
			return held
		})
	}
	return images
}
