package check

import (
	"net/netip"
	"slices"
	"testing"

	"shoal/api"
)

func TestFloatingAddressHasOneHolder(t *testing.T) {
	holder := Asked{Report: Report{Findings: Floating(t.Context(), netip.MustParseAddrPort("127.0.0.1:80"), true)}}
	for _, holders := range []int{1, 2} {
		found := Merge(slices.Repeat([]Asked{holder}, holders)).Findings
		warned := slices.ContainsFunc(found, func(f api.NodeFinding) bool { return f.Check == floatingCheck && f.Level == api.Warn })
		if warned != (holders > 1) {
			t.Errorf("%d holders: %+v", holders, found)
		}
	}
}
