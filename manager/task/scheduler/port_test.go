package scheduler

import (
	"net/netip"
	"testing"
)

func TestBoundPortsConflictOnlyOnTheirAddress(t *testing.T) {
	on := func(text string) *demand {
		addr, _ := netip.ParseAddr(text) // "": all addresses
		return &demand{hostPorts: []boundPort{{hostPort{"tcp", 80}, addr}}}
	}
	for pair, conflict := range map[[2]string]bool{
		{"127.0.0.1", "127.0.0.1"}: true, {"127.0.0.1", ""}: true, {"", "::1"}: true, {"", ""}: true,
		{"127.0.0.1", "192.0.2.1"}: false, {"127.0.0.1", "::1"}: false,
	} {
		n := newNodeInfo()
		n.take(on(pair[0]), +1)
		if got := refusePorts(n, on(pair[1]), ""); (got != "") != conflict {
			t.Errorf("%q: got %q, want a conflict: %v", pair, got, conflict)
		}
		if n.take(on(pair[0]), -1); len(n.ports)+len(n.bound) > 0 {
			t.Errorf("%q: released ports remain: %v %v", pair, n.ports, n.bound)
		}
	}
}
