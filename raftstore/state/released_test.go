package state

import (
	"net/netip"
	"testing"
)

func TestHistoryForgetsTheOldestAndIsImmutable(t *testing.T) {
	var full releasedVIPs
	oldest := netip.MustParseAddr("10.1.0.0")
	addr := oldest
	for i := range uint64(maxReleasedVIPs) {
		full, addr = full.With(addr, i+1), addr.Prev()
	}
	next := full.With(addr, maxReleasedVIPs+1)
	if next.At(oldest) != 0 || len(next) != maxReleasedVIPs {
		t.Errorf("got %d entries, the oldest at %d; want %d without the oldest", len(next), next.At(oldest), maxReleasedVIPs)
	}
	if full.At(oldest) != 1 {
		t.Error("the earlier history was modified")
	}
}
