package raftstore

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/raftstore/state/statetest"
)

// Large entries would keep much of a large state from being freed.
func TestFewStatesStayWhereMuchChanges(t *testing.T) {
	var r recent
	for _, c := range []struct{ entries, changes, bytes, want int }{
		{2 * recentViews, 1, 1, recentViews},
		{2 * recentViews, maxEntryChanges, 1, recentChanges / maxEntryChanges},
		{2 * recentViews, 1, maxEntryBytes, recentBytes / maxEntryBytes},
		{1, 2 * recentChanges, 2 * recentBytes, 1}, // the newest always
		{2 * recentViews, 1, 1, recentViews},
	} {
		for range c.entries {
			r.add(statetest.View(), entrySize{changes: c.changes, bytes: c.bytes})
		}
		if len(r.views) != c.want {
			t.Errorf("%d entries of %d changes: %d states stay, want %d", c.entries, c.changes, len(r.views), c.want)
		}
	}
}

// G8: whoever compares finds the same index at every manager, whether it is
// ahead or behind.
func TestManagersCanBeComparedAtAnIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		s := c.leader()
		for range 10 {
			must(t, s.Update(t.Context(), count))
		}
		index := s.View().Index()
		want := hash(t, s.View())
		for range 20 {
			must(t, s.Update(t.Context(), count))
		}
		for id, other := range c.stores {
			v, err := other.At(t.Context(), index)
			if err != nil || hash(t, v) != want {
				t.Errorf("%s at index %d: %v", id, index, err)
			}
		}
		go func() {
			time.Sleep(time.Second)
			must(t, s.Update(t.Context(), count))
		}()
		if v, err := c.stores["n2"].At(t.Context(), index+21); err != nil || counted(v) != 31 {
			t.Errorf("an index to come: %v", err)
		}
		for range recentViews {
			must(t, s.Update(t.Context(), count))
		}
		if _, err := s.At(t.Context(), index); !errdefs.IsNotFound(err) {
			t.Errorf("an index long gone: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.At(ctx, 1<<40); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an index that never comes: %v", err)
		}
	})
}
