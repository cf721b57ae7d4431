package check

import (
	"net/netip"
	"slices"
	"testing"
)

func TestFloatingAddressHasOneHolder(t *testing.T) {
	holder := Asked{Report: Report{Findings: Floating(t.Context(), netip.MustParseAddrPort("127.0.0.1:80"), true)}}
	for _, holders := range []int{1, 2} {
		found := Merge(slices.Repeat([]Asked{holder}, holders)).Findings
		warned := slices.ContainsFunc(found, func(f NodeFinding) bool { return f.Check == floatingCheck && f.Level == Warn })
		if warned != (holders > 1) {
			t.Errorf("%d holders: %+v", holders, found)
		}
	}
}
