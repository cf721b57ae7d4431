package nodeaddr

import (
	"net/netip"
	"testing"
)

func TestIs(t *testing.T) {
	for addr, want := range map[string]bool{
		"203.0.113.1": true, "2001:db8::1": true, "100.128.0.1": true,
		"10.0.0.1": false, "172.31.0.1": false, "192.168.1.1": false, "100.100.1.1": false, "fd00::1": false, "127.0.0.1": false, "169.254.1.1": false,
	} {
		if got := IsPublic(netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s: %t, want %t", addr, got, want)
		}
	}
}
