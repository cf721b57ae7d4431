package state

import (
	"net/netip"
	"testing"
)

func TestReleaseHistoryForgetsTheOldestAndLeavesEarlierViewsAlone(t *testing.T) {
	var full releasedVIPs
	oldest := netip.MustParseAddr("10.1.0.0")
	addr := oldest
	for i := range uint64(maxReleasedVIPs) {
		full, addr = full.with(releasedVIP{addr, i + 1}), addr.Prev()
	}
	next := full.with(releasedVIP{addr, maxReleasedVIPs + 1})
	if _, found := next.find(oldest); found || len(next) != maxReleasedVIPs {
		t.Errorf("got %d entries, oldest kept: %v; want %d without the oldest", len(next), found, maxReleasedVIPs)
	}
	if _, found := full.find(oldest); !found {
		t.Error("the earlier history was modified")
	}
}
