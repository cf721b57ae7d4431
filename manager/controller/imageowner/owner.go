// Package imageowner keeps a state.BuiltImage for as long as a node has the image, which outlasts its revisions and its stack.
// It adds the owners that revisions imply, and deletes the records.
package imageowner

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const (
	// sweepEvery is how often the leader looks for records of images that are gone.
	sweepEvery = time.Hour
	// askTime is what a node gets to list its images.
	askTime = 10 * time.Second
	// atOnce is how many nodes are asked at a time.
	atOnce = 32
)

// Owners is the controller. Both fields are required.
type Owners struct {
	Store     controller.Store
	Inventory func(ctx context.Context, nodeID string) (assignment.ImageInventory, error)
}

// Run reconciles until ctx ends.
func (o Owners) Run(ctx context.Context) error {
	var seen uint64
	var sweepAt time.Time
	return controller.Loop(ctx, o.Store, controller.Every(time.Second), func(ctx context.Context) (time.Time, error) {
		v := o.Store.View()
		if !v.HasLevel(state.ImagesLevel) {
			return time.Time{}, nil
		}
		if now := time.Now(); !now.Before(sweepAt) {
			sweepAt = now.Add(sweepEvery)
			seen = v.Index()
			return sweepAt, o.sweep(ctx, v, now)
		}
		specs := changedSpecs(v, seen)
		seen = v.Index()
		return sweepAt, o.record(ctx, v, specs)
	})
}

// changedSpecs returns those of the revisions that were added or removed since an index.
func changedSpecs(v *state.View, index uint64) (specs []api.ServiceSpec) {
	events, ok := v.Since(index)
	if !ok {
		return keptSpecs(v)
	}
	for _, e := range events {
		if r, isRevision := e.Object().(*state.Revision); isRevision {
			specs = append(specs, api.ServiceSpec{ServiceSpec: r.Spec, Run: r.Run})
		}
	}
	return specs
}

func keptSpecs(v *state.View) (specs []api.ServiceSpec) {
	query.EachKeptSpec(v, func(s api.ServiceSpec) { specs = append(specs, s) })
	return specs
}

// record adds the owners that no build or upload has reported, such as those of an admin's build on a manager.
func (o Owners) record(ctx context.Context, v *state.View, specs []api.ServiceSpec) error {
	for _, s := range specs {
		image, stack := rbac.ImageOf(s)
		owner := control.ImageOwner{ID: image.ID, Stack: stack, Names: image.Names}
		if image.ID == "" || owner.IsRecorded(v) {
			continue
		}
		plan := func(v *state.View) ([]state.Change, error) { return control.PlanImageOwner(v, owner, time.Now()), nil }
		if err := o.Store.Update(ctx, plan); err != nil {
			return err
		}
	}
	return nil
}

// sweep records the owners of all kept revisions, and deletes the records of images that neither a revision nor a node has.
func (o Owners) sweep(ctx context.Context, v *state.View, now time.Time) error {
	specs := keptSpecs(v)
	if err := o.record(ctx, v, specs); err != nil {
		return err
	}
	expired := map[string]*state.BuiltImage{}
	for image := range v.BuiltImages() {
		if now.Sub(image.UpdatedAt) > control.ImageRetention {
			expired[image.ID] = image
		}
	}
	for _, s := range specs {
		delete(expired, query.Deref(s.Run).ImageID)
	}
	if len(expired) == 0 || !o.dropHeld(ctx, v, expired) {
		return nil
	}
	return o.Store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
		for id, image := range expired {
			if v.BuiltImage(id) == image { // else it was built again meanwhile
				changes = append(changes, state.Delete(state.KindBuiltImage, id))
			}
		}
		return changes, nil
	})
}

// dropHeld removes the images that a node has from a set, and reports whether all nodes have listed theirs.
func (o Owners) dropHeld(ctx context.Context, v *state.View, images map[string]*state.BuiltImage) bool {
	nodes := slices.Collect(v.Nodes())
	if slices.ContainsFunc(nodes, func(n *state.Node) bool { return n.Status.State == swarm.NodeStateDown }) {
		return false
	}
	var mu sync.Mutex
	all := noderpc.Fanout[*state.Node]{Nodes: nodes, Timeout: askTime, AtOnce: atOnce}
	replies := noderpc.Each(ctx, all, func(ctx context.Context, n *state.Node) (isComplete bool, _ error) {
		inventory, err := o.Inventory(ctx, n.ID)
		mu.Lock()
		defer mu.Unlock()
		maps.DeleteFunc(images, func(id string, _ *state.BuiltImage) bool { return inventory.Has(id) })
		return inventory.Complete, err
	})
	return !slices.ContainsFunc(replies, func(r noderpc.Reply[bool]) bool { return r.Err != nil || !r.Value })
}
