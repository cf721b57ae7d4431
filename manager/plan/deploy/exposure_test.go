package deploy

import (
	"net/netip"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

func TestExposureWarnings(t *testing.T) {
	published := func(port, target uint32) (s stackspec.Service) {
		s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{PublishedPort: port, TargetPort: target}}}
		return s
	}
	bound := func(ip string) stackspec.Service {
		return stackspec.Service{Run: &runspec.Spec{Ports: []runspec.Port{{HostIP: netip.MustParseAddr(ip), PublishedPort: 6379, TargetPort: 6379}}}}
	}
	for name, c := range map[string]struct {
		from, to stackspec.Service
		want     int
	}{
		"new":                   {to: published(6379, 6379), want: 1},
		"on a random port":      {to: published(0, 5432), want: 1},
		"on a public address":   {to: bound("203.0.113.1"), want: 1},
		"no longer on loopback": {from: bound("127.0.0.1"), to: published(6379, 6379), want: 1},
		"already open":          {from: published(6379, 6379), to: published(6379, 6379)},
		"a web server":          {to: published(5432, 80)},
		"on loopback":           {to: bound("::1")},
		"on a private address":  {to: bound("10.0.0.1")},
		"in a VPN":              {to: bound("100.100.1.1")},
	} {
		if got := exposureWarnings(c.from, c.to); len(got) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
