package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/raftstore/state"
)

const (
	// resyncEvery is the pause between two passes over all objects of a Queue.
	resyncEvery = time.Minute
	// resyncSlice is how long a pass may delay a round. It continues in the next one.
	resyncSlice = 10 * time.Millisecond
)

// resync finds the objects of a Queue that need a change although no event and no due time
// has marked them. Each is a bug in Touched or Plan, which would otherwise stall the object.
type resync struct {
	queue   *Queue
	tracker *tracker
	due     time.Time
	pending []string // the rest of the current pass
}

// round is Queue.Round, after a part of the pass if one is due.
func (r *resync) round(ctx context.Context) (time.Time, error) {
	if now := time.Now(); !now.Before(r.due) {
		r.advance(r.queue.Store.View(), now)
	}
	next, err := r.queue.Round(ctx)
	return Earlier(next, r.due), err
}

// advance marks and plans with the same view and time, so that a concurrent write does not
// count as missed. It does not hold the store's write lock.
func (r *resync) advance(v *state.View, now time.Time) {
	r.queue.mark(v, now)
	if len(r.pending) == 0 {
		all := map[string]bool{}
		r.queue.All(v, all)
		r.pending = slices.Collect(maps.Keys(all))
	}
	for started := time.Now(); len(r.pending) > 0 && time.Since(started) < resyncSlice; r.pending = r.pending[1:] {
		r.check(v, r.pending[0], now)
	}
	if len(r.pending) == 0 {
		r.due, r.pending = now.Add(resyncEvery), nil
	}
}

func (r *resync) check(v *state.View, id string, now time.Time) {
	q, t := r.queue, r.tracker
	// An object that is due soon may be polling for something that Touched ignores on purpose.
	if due, ok := q.due[id]; q.dirty[id] || ok && due.Sub(now) < resyncEvery {
		return
	}
	var result Result
	err := recovered(func() (err error) {
		result, err = q.Plan(v, id, now)
		return err
	})
	if err == nil && len(result.Changes) == 0 {
		return
	}
	q.dirty[id] = true // the round commits the changes, or reports the error
	t.missed.Inc()
	t.log.Warn("resync found a missed change", "controller", t.name, "kind", q.Kind, "id", id)
}
