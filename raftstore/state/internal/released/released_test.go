package released

import (
	"net/netip"
	"testing"
)

func TestHistoryForgetsTheOldestAndIsImmutable(t *testing.T) {
	var full History
	oldest := netip.MustParseAddr("10.1.0.0")
	addr := oldest
	for i := range uint64(maxEntries) {
		full, addr = full.With(addr, i+1), addr.Prev()
	}
	next := full.With(addr, maxEntries+1)
	if next.At(oldest) != 0 || len(next) != maxEntries {
		t.Errorf("got %d entries, the oldest at %d; want %d without the oldest", len(next), next.At(oldest), maxEntries)
	}
	if full.At(oldest) != 1 {
		t.Error("the earlier history was modified")
	}
}
