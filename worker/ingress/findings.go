package ingress

import (
	"context"
	"net/netip"

	"shoal/overlay/check"
)

// Findings returns the problems of the proxy and the floating address, and the firewall rules that are missing.
func (s *Supervisor) Findings(ctx context.Context) []check.Finding {
	table, report := s.currentStatus().table, s.Report()
	found := check.Inbound(ctx, "routes", portsOf(table))
	for _, problem := range report.Problems {
		found = append(found, check.Finding{Check: "routes", Level: check.Warn, Detail: problem, Remedy: "fix it, then run shoal route ls"})
	}
	if table != nil && table.Settings.FloatingAddr.IsValid() {
		found = append(found, check.Floating(ctx, netip.AddrPortFrom(table.Settings.FloatingAddr, table.Settings.HTTPPort), report.Floating)...)
	}
	return found
}
