package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/raftstore/state"
)

// Result is the plan for one object.
type Result struct {
	Changes []state.Change
	Due     time.Time // when to plan again even without a change; zero: never
	More    bool      // Changes were truncated: plan again at once
	// Committed is called after Changes were applied, for logs and metrics. Optional.
	Committed func()
}

// Queue is a controller that plans the objects of one kind individually.
type Queue struct {
	Store Store
	Kind  state.Kind
	Pace  Pace
	// All marks every object. It is called at the start, after missed events and for each resync.
	All func(v *state.View, dirty map[string]bool)
	// Touched marks the objects that events may affect.
	Touched func(v *state.View, events []state.Event, dirty map[string]bool)
	// Plan must be pure. The object may have been deleted.
	Plan func(v *state.View, id string, now time.Time) (Result, error)
	// MaxChanges lets several objects share an update of up to this size. Their
	// plans see the same view, so they must not compete for names or ports. With
	// 0, each object that needs a change gets its own update.
	MaxChanges int

	seen  uint64
	dirty map[string]bool
	due   map[string]time.Time
	next  time.Time // no entry of due is earlier
}

// Run reconciles until ctx ends. Under a Runner, it also plans all objects once a minute and
// counts the changes that it had missed. Elsewhere, as in tests, that would only hide them.
func (q *Queue) Run(ctx context.Context) error {
	q.dirty = nil
	t := trackerOf(ctx)
	if t == nil {
		return Loop(ctx, q.Store, q.Pace, q.Round)
	}
	r := &resync{queue: q, tracker: t, due: time.Now().Add(resyncEvery)}
	return Loop(ctx, q.Store, q.Pace, r.round)
}

// Round plans the objects that have changed or are due.
func (q *Queue) Round(ctx context.Context) (next time.Time, err error) {
	q.mark(q.Store.View(), time.Now())
	object := func(id string) Object { return Object{q.Kind, id} }
	for again := true; again && err == nil; {
		again = false
		err = Batch(ctx, slices.Sorted(maps.Keys(q.dirty)), object, func(ids []string) (int, error) {
			results, err := q.update(ctx, ids)
			if err != nil {
				return 0, err
			}
			for i, r := range results {
				q.finish(ids[i], r)
				again = again || r.More
			}
			return len(results), nil
		})
	}
	if len(q.dirty) == 0 {
		q.dirty = map[string]bool{} // iterating a map costs as much as its largest size ever
	}
	return q.next, err
}

func (q *Queue) mark(v *state.View, now time.Time) {
	if q.dirty == nil {
		q.dirty, q.due = map[string]bool{}, map[string]time.Time{}
		q.All(v, q.dirty)
	} else if events, ok := v.Since(q.seen); ok {
		q.Touched(v, events, q.dirty)
	} else {
		q.All(v, q.dirty)
	}
	q.seen = v.Index()
	if now.Before(q.next) {
		return
	}
	q.next = time.Time{}
	for id, at := range q.due {
		if now.Before(at) {
			q.next = Earlier(q.next, at)
		} else {
			q.dirty[id] = true
			delete(q.due, id)
		}
	}
}

// update commits the plans of a prefix of ids, and returns one result for each.
func (q *Queue) update(ctx context.Context, ids []string) (results []Result, err error) {
	if q.MaxChanges == 0 {
		ids = ids[:1]
		// Most plans are empty, and need not hold the store's write lock.
		if r, err := q.Plan(q.Store.View(), ids[0], time.Now()); err != nil || len(r.Changes) == 0 {
			return []Result{r}, err
		}
	}
	err = q.Store.Update(ctx, func(v *state.View) (changes []state.Change, err error) {
		results = results[:0]
		for _, id := range ids {
			r, err := q.Plan(v, id, time.Now())
			if err != nil {
				return nil, err
			}
			if len(changes) > 0 && len(changes)+len(r.Changes) > q.MaxChanges {
				break
			}
			changes, results = append(changes, r.Changes...), append(results, r)
		}
		return changes, nil
	})
	return results, err
}

func (q *Queue) finish(id string, r Result) {
	if !r.More {
		delete(q.dirty, id)
	}
	delete(q.due, id)
	if !r.Due.IsZero() {
		q.due[id], q.next = r.Due, Earlier(q.next, r.Due)
	}
	if r.Committed != nil {
		r.Committed()
	}
}
