package dns

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAliasesAndOtherStacks(t *testing.T) {
	own := &Zone{
		Names:  map[string][]netip.Addr{"far": nil, "near": nil, "loop": nil},
		CNAME:  map[string]string{"far": "db.example.com", "near": "db.other", "loop": "loop"},
		Absent: map[string]bool{"db": true},
	}
	other := &Zone{Names: map[string][]netip.Addr{"db": addrs("10.0.2.2"), "db.other": addrs("10.0.2.2")}}
	upstream := resolver(t, "127.0.0.2", says("192.0.2.7", false))
	client := &Client{Zones: []*Zone{own, other}, OwnZones: 1, Upstreams: []netip.AddrPort{upstream}}
	s, at := running(t, sample())
	s.Set(&Table{Clients: map[netip.Addr]*Client{netip.MustParseAddr("127.0.0.1"): client}})
	for name, want := range map[string]string{"far.": "192.0.2.7", "near.": "10.0.2.2", "loop.": "NOERROR", "db.": "NXDOMAIN"} {
		for _, network := range []string{"udp", "tcp"} {
			if got := ask(t, network, at, name); !strings.Contains(got, want) {
				t.Errorf("%s over %s: %s", name, network, got)
			}
		}
	}
}
