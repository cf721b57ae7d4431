package dispatcher

import (
	"net/netip"
	"testing"

	"shoal/raftstore/state"
)

func TestPeersUseTheDataPathAddr(t *testing.T) {
	var none netip.Addr
	advertised, first, second := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("198.51.100.1"), netip.MustParseAddr("198.51.100.2")
	for name, c := range map[string]struct{ stored, reported, want, wantAdvertised netip.Addr }{
		"not set":                    {none, none, advertised, none},
		"same as advertised":         {advertised, advertised, advertised, none},
		"the interface changed":      {first, second, second, advertised},
		"an older worker":            {first, none, first, advertised},
		"an invalid report":          {first, netip.IPv4Unspecified(), first, advertised},
		"a session cannot enable it": {none, first, advertised, none},
	} {
		n := &state.Node{DataPathAddr: c.stored}
		applyOpened(n, Opened{Addr: "192.0.2.1:2377", DataPathAddr: c.reported}, epoch)
		if got, _ := peerOf(n); got.Addr != c.want || got.AdvertiseAddr != c.wantAdvertised {
			t.Errorf("%s: got %s and %s, want %s and %s", name, got.Addr, got.AdvertiseAddr, c.want, c.wantAdvertised)
		}
	}
}
