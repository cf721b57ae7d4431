package image

import (
	"context"
	"slices"
	"sync"

	"shoal/api"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Missing returns those of some built images that no node has, apart from nodes that are down. It returns
// none if another node cannot say what it has. An image that its service has now never counts, because
// a rollback does not make matters worse for it.
func Missing(ctx context.Context, v *state.View, images []api.MissingImage, ask InventoryFunc) []api.MissingImage {
	images = slices.DeleteFunc(slices.Clone(images), func(image api.MissingImage) bool {
		s := v.ServiceByName(image.Service)
		return s != nil && query.Deref(v.RunOf(s)).ImageID == image.ID
	})
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex
	search := func(ctx context.Context, nodeID string) (isComplete bool, _ error) {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		inventory, err := ask(ctx, nodeID)
		mu.Lock()
		defer mu.Unlock()
		images = slices.DeleteFunc(images, func(image api.MissingImage) bool { return inventory.Has(image.ID) })
		if len(images) == 0 {
			stop()
		}
		return inventory.Complete, err
	}
	if len(images) == 0 {
		return nil
	}
	nodes := slices.Concat(candidates(v, "", "none").groups...) // managers first, because images are built there
	for _, r := range noderpc.Each(ctx, noderpc.Fanout[string]{Nodes: nodes, Timeout: askTime, AtOnce: atOnce}, search) {
		if r.Err != nil || !r.Value {
			return nil
		}
	}
	return images
}
