package raftstore

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLogCacheIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: cachedEntries, maxEntryBytes: cachedBytes / maxEntryBytes, cachedBytes + 1: 0} {
		c := &cachedLogs{LogStore: raft.NewInmemStore()}
		data := make([]byte, size)
		for i := range uint64(2 * cachedEntries) {
			must(t, c.StoreLog(&raft.Log{Index: i + 1, Data: data}))
		}
		if len(c.entries) != want {
			t.Errorf("entries of %d bytes: %d are cached, want %d", size, len(c.entries), want)
		}
		for i := range uint64(2 * cachedEntries) {
			var l raft.Log
			if err := c.GetLog(i+1, &l); err != nil || l.Index != i+1 {
				t.Fatalf("entry %d: got %d, %v", i+1, l.Index, err)
			}
		}
	}
}

func TestLogCacheFollowsTheLog(t *testing.T) {
	c := &cachedLogs{LogStore: raft.NewInmemStore()}
	wantTerm := func(index, term uint64) {
		t.Helper()
		var l raft.Log
		err := c.GetLog(index, &l)
		if missing := errors.Is(err, raft.ErrLogNotFound); l.Term != term || missing != (term == 0) {
			t.Errorf("entry %d: got term %d and %v, want term %d", index, l.Term, err, term)
		}
	}
	must(t, c.StoreLogs([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}))
	must(t, c.DeleteRange(3, 3))
	wantTerm(3, 0)
	must(t, c.StoreLog(&raft.Log{Index: 3, Term: 2}))
	must(t, c.StoreLog(&raft.Log{Index: 3, Term: 3}))
	wantTerm(3, 3)
	must(t, c.StoreLog(&raft.Log{Index: 9, Term: 4})) // after a snapshot
	wantTerm(2, 1)
	wantTerm(4, 0)
	wantTerm(9, 4)
}
