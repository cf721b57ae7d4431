package dns

import (
	"net/netip"
	"slices"
	"testing"
)

func TestServiceNamesPrecedeHostnames(t *testing.T) {
	host, vip := addrs("10.0.1.9"), addrs("10.0.2.2")
	client := &Client{Zones: []*Zone{
		{Network: "proxy", Hostnames: map[string][]netip.Addr{"db": host, "cache": host}},
		{Network: "shop", Names: map[string][]netip.Addr{"db": vip}},
	}}
	for name, want := range map[string][]netip.Addr{"db": vip, "cache": host, "db.proxy": host} {
		if got := new(Table).find(client, name).addrs; !slices.Equal(got, want) {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}
