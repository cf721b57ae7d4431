package outside

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"shoal/api"
)

func TestClosedPortIsReportedUnlessTheNodeIsPrivate(t *testing.T) {
	for name, c := range map[string]struct{ advertised, dialed, rule, want string }{
		"public":          {"192.0.2.1", "", "", "warn this computer cannot connect to 443/tcp at 192.0.2.1 open the ports in the provider's"},
		"1:1 NAT":         {"10.0.0.1", "192.0.2.1", "", "443/tcp at 192.0.2.1 "},
		"SSH through VPN": {"192.0.2.1", "100.64.0.1", "", "443/tcp at 192.0.2.1 "},
		"same LAN":        {"10.0.0.1", "10.0.0.1", "", "443/tcp at 10.0.0.1 "},
		"jump host":       {"10.0.0.1", "", "", ""},
		"own rule":        {"192.0.2.1", "", "a rule", "bad this computer cannot connect to 443/tcp at 192.0.2.1: a rule"},
	} {
		var dialed []netip.Addr
		if c.dialed != "" {
			dialed = append(dialed, netip.MustParseAddr(c.dialed))
		}
		var d api.Diagnosis
		if c.rule != "" {
			d.Findings = []api.NodeFinding{{Node: "h1", Level: api.Warn, Detail: c.rule, BlockedPort: 443}}
		}
		onlyHTTP := func(_ context.Context, to netip.AddrPort) bool { return to.Port() == 80 }
		NewTarget("h1", netip.MustParseAddr(c.advertised), dialed).Probe(t.Context(), []uint16{80, 443}, onlyHTTP).AddTo(&d, api.Bad)
		if len(d.Findings) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(d.Findings), c.want) {
			t.Errorf("%s: got %v", name, d.Findings)
		}
	}
}
