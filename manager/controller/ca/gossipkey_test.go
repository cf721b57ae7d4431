package ca

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// Each node may be a step behind: whatever one writes with, all read.
func TestGossipKeysChangeWithoutASilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		founded := &state.Cluster{GossipKeys: [][]byte{[]byte("first")}, GossipKeyAt: time.Now()}
		founded.ID = "c1"
		store := statetest.New(founded)
		c, err := New(Config{Store: store})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- c.RotateGossipKeys(ctx) }()
		rings := [][][]byte{founded.GossipKeys}
		watch := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
				synctest.Wait()
				if now := store.View().Cluster().GossipKeys; !bytes.Equal(bytes.Join(now, nil), bytes.Join(rings[len(rings)-1], nil)) {
					rings = append(rings, now)
				}
			}
		}
		watch(gossipKeyPeriod - time.Minute)
		if len(rings) != 1 {
			t.Errorf("changed too early: %q", rings)
		}
		watch(3 * time.Minute)
		if len(rings) != 4 || len(rings[3]) != 1 || bytes.Equal(rings[3][0], rings[0][0]) {
			t.Errorf("after a week: %q", rings)
		}
		// A node is removed, and another while the key that it knows is replaced.
		store.Put(NodeRemoved(store.View().Cluster()))
		watch(gossipStep + 5*time.Second)
		known := store.View().Cluster().GossipKeys
		store.Put(NodeRemoved(store.View().Cluster()))
		watch(10 * time.Minute)
		last := rings[len(rings)-1]
		if len(last) != 1 || bytes.Equal(last[0], known[0]) || bytes.Equal(last[0], known[1]) {
			t.Errorf("removed nodes know the key %q of %q", last, known)
		}
		reads := func(ring [][]byte, key []byte) bool {
			return bytes.Contains(bytes.Join(ring, []byte("|")), key)
		}
		for i := 1; i < len(rings); i++ {
			if !reads(rings[i-1], rings[i][0]) || !reads(rings[i], rings[i-1][0]) {
				t.Errorf("step %d: nodes with %q and %q do not hear each other", i, rings[i-1], rings[i])
			}
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}
