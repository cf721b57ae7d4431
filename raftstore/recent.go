package raftstore

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/containerd/errdefs"

	"shoal/raftstore/state"
)

// recentViews is how many states stay at hand for a comparison with another
// manager, which is some hundredths of a second ahead or behind.
const recentViews = 64

// recentChanges is how many changes may have led to them: of 100,000 tasks that were
// just written, 50 full entries kept twice the memory that the state itself takes.
const recentChanges = 4 * maxEntryChanges

// recentBytes bounds the entries that led to them: a few large secrets weigh as much as many tasks.
const recentBytes = 8 * maxEntryBytes

// recent holds the newest states, one for each entry. They share all but what
// those entries have changed.
type recent struct {
	mu      sync.Mutex
	views   []*state.View
	entries []entrySize // that led to each
	total   entrySize
}

type entrySize struct{ changes, bytes int }

func (r *recent) add(v *state.View, size entrySize) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.views = append(r.views, v)
	r.entries = append(r.entries, size)
	r.total.changes += size.changes
	r.total.bytes += size.bytes
	for len(r.views) > 1 && r.exceedsBounds() {
		r.total.changes -= r.entries[0].changes
		r.total.bytes -= r.entries[0].bytes
		r.views = slices.Delete(r.views, 0, 1)
		r.entries = slices.Delete(r.entries, 0, 1)
	}
}

func (r *recent) exceedsBounds() bool {
	return len(r.views) > recentViews || r.total.changes > recentChanges || r.total.bytes > recentBytes
}

func (r *recent) get(index uint64) *state.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.views {
		if v.Index() == index {
			return v
		}
	}
	return nil
}

// At returns the state as it was, or will be soon, at the index of an entry's
// last update. It is an errdefs.ErrNotFound if that is long gone.
func (s *Store) At(ctx context.Context, index uint64) (*state.View, error) {
	for {
		changed := s.Changed()
		now := s.View()
		if now.Index() == index {
			return now, nil
		}
		if now.Index() > index {
			if v := s.fsm.recent.get(index); v != nil {
				return v, nil
			}
			return nil, fmt.Errorf("state at index %d, this manager is at %d: %w", index, now.Index(), errdefs.ErrNotFound)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-s.ctx.Done():
			return nil, ErrClosed
		}
	}
}
