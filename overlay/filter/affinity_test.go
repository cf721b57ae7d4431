package filter

import (
	"net/netip"
	"testing"
)

func TestClientsMoveOnlyToANewBackend(t *testing.T) {
	a, b, added := netip.MustParseAddrPort("10.0.0.2:80"), netip.MustParseAddrPort("10.0.0.3:80"), netip.MustParseAddrPort("10.0.0.4:80")
	before, shares := assignBuckets([]netip.AddrPort{a, b}), map[netip.AddrPort]int{}
	for i, backend := range assignBuckets([]netip.AddrPort{added, b, a}) {
		shares[backend]++
		if backend != before[i] && backend != added {
			t.Errorf("bucket %d moved from %s to %s", i, before[i], backend)
		}
	}
	if min(shares[a], shares[b], shares[added]) < affinityBuckets/4 {
		t.Errorf("uneven shares: %v", shares)
	}
}
