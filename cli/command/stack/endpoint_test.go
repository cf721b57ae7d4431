package stack

import (
	"context"
	"net/netip"
	"testing"

	"shoal/api"
)

func TestPortIsReachableOnlyAfterAConnection(t *testing.T) {
	var node api.Node
	node.Status.Addr = "192.0.2.1"
	onlyHTTP := func(_ context.Context, to netip.AddrPort) bool { return to.Port() == 80 }
	for want, e := range map[string]endpoint{
		"web is reachable at 192.0.2.1:80/tcp": {Host: "192.0.2.1", Port: 80, Protocol: "tcp"},
		"web is published at 192.0.2.1:80/udp": {Host: "192.0.2.1", Port: 80, Protocol: "udp"},
		"web is published at 127.0.0.1:80/tcp": {Host: "127.0.0.1", Port: 80, Protocol: "tcp"},

		"web is published at 192.0.2.1:81/tcp, but this computer cannot connect to it": {Host: "192.0.2.1", Port: 81, Protocol: "tcp"},
	} {
		e.Service = "web"
		if got := e.describeFromOutside(t.Context(), []api.Node{node}, onlyHTTP); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
