package parallel

import (
	"slices"
	"sync/atomic"
	"testing"
)

func count(n int) func(func(int) bool) {
	return func(yield func(int) bool) {
		for i := range n {
			if !yield(i) {
				return
			}
		}
	}
}

func TestMapKeepsTheOrder(t *testing.T) {
	got := slices.Collect(Map(count(1000), func(i int) int { return 2 * i }))
	if len(got) != 1000 || !slices.IsSorted(got) || got[999] != 1998 {
		t.Errorf("%d results, %v", len(got), got)
	}
}

func TestMapEndsWithItsReader(t *testing.T) {
	var running atomic.Int64
	for range Map(count(1_000_000), func(i int) int {
		defer running.Add(-1)
		running.Add(1)
		return i
	}) {
		break
	}
	if n := running.Load(); n != 0 {
		t.Errorf("%d are still at work", n)
	}
}
