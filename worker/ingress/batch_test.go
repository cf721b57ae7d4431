package ingress

import (
	"sync"
	"testing"

	"shoal/api/usage"
)

func TestRequestsAreStoredOnceAcrossRestarts(t *testing.T) {
	n := newNode(t)
	var mu sync.Mutex
	var count int64
	seen := map[string]bool{}
	n.config.Record = func(b usage.Batch) {
		mu.Lock()
		defer mu.Unlock()
		if b.Repeated && seen[b.ID] {
			return
		}
		seen[b.ID] = true
		for _, m := range b.Minutes {
			count += m.Count
		}
	}
	awaitCount := func(want int64) {
		t.Helper()
		n.await("the requests are stored", func() bool {
			mu.Lock()
			defer mu.Unlock()
			if count > want {
				t.Fatalf("%d requests were stored, want %d", count, want)
			}
			return count == want
		})
	}
	n.boot("1")
	n.expect("200")
	awaitCount(1)
	old := n.pid()
	n.stop() // before the next poll, which would acknowledge the batch
	n.expect("200")
	n.expect("200")
	n.boot("2")
	n.awaitExit(old)
	awaitCount(3)
}
