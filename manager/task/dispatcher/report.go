package dispatcher

import (
	"context"
	"slices"
	"time"

	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// One batch carries the reports of many workers. A report that the store rejects
// is logged and dropped: failing the batch would block all the others, and its
// worker would only send the same report again.

func (d *Dispatcher) storeStatuses(ctx context.Context, statuses []Status) error {
	return controller.Isolate(ctx, statuses, func(batch []Status) (int, error) {
		batch = batch[:min(len(batch), maxChanges)]
		return len(batch), d.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return withStorage(v, batch, time.Now()) })
	}, func(s Status, err error) {
		d.cfg.Log.Error("failed to store task status", "node", s.NodeID, "task", s.TaskID, "error", err)
	})
}

func (d *Dispatcher) storeNodes(ctx context.Context, opened []Opened, described []Description, revived []string) error {
	ids := slices.Clone(revived)
	for _, o := range opened {
		ids = append(ids, o.NodeID)
	}
	for _, x := range described {
		ids = append(ids, x.NodeID)
	}
	slices.Sort(ids)
	return controller.Isolate(ctx, slices.Compact(ids), func(batch []string) (int, error) {
		return len(batch), d.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
			return slices.DeleteFunc(planNodes(v, opened, described, revived, time.Now()), func(c state.Change) bool {
				_, found := slices.BinarySearch(batch, c.Key())
				return !found
			}), nil
		})
	}, func(id string, err error) {
		d.cfg.Log.Error("failed to store node status", "node", id, "error", err)
	})
}
