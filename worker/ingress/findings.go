package ingress

import (
	"context"
	"net/netip"

	"shoal/api"
	"shoal/overlay/check"
)

// Findings returns the problems of the proxy and the floating address, and the firewall rules that are missing.
func (s *Supervisor) Findings(ctx context.Context) []api.Finding {
	table, report := s.currentStatus().table, s.Report()
	found := check.Inbound(ctx, "routes", portsOf(table))
	for _, problem := range report.Problems {
		found = append(found, api.Finding{Check: "routes", Level: api.Warn, Detail: problem, Remedy: "correct the cause above; shoal route ls then shows no problem for this node"})
	}
	if table != nil && table.Settings.FloatingAddr.IsValid() {
		found = append(found, check.Floating(ctx, netip.AddrPortFrom(table.Settings.FloatingAddr, table.Settings.HTTPPort), report.Floating)...)
	}
	return found
}
