package ingress

import (
	"context"

	"shoal/overlay/check"
)

// Findings returns the problems of the proxy, and the firewall rules that it lacks.
func (s *Supervisor) Findings(ctx context.Context) []check.Finding {
	found := check.Inbound(ctx, "routes", portsOf(s.currentStatus().table))
	for _, problem := range s.Report().Problems {
		found = append(found, check.Finding{Check: "routes", Level: check.Warn, Detail: problem, Remedy: "fix it, then run shoal route ls"})
	}
	return found
}
