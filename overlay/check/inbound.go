package check

import (
	"context"
	"os/exec"
	"time"

	"shoal/api"
	"shoal/internal/host/hostfilter"
)

// Inbound reports the TCP ports of a host process that the host's firewall blocks.
func Inbound(ctx context.Context, check string, ports []uint16) (found []api.Finding) {
	if len(ports) == 0 {
		return nil
	}
	rules := readFirewall(ctx)
	for _, port := range ports {
		for _, cause := range rules.Causes(port) {
			found = append(found, api.Finding{Check: check, Level: api.Warn, Detail: cause.Detail, Remedy: cause.Remedy, BlockedPort: port})
		}
	}
	return found
}

func readFirewall(ctx context.Context) hostfilter.Host {
	ctx, cancel := context.WithTimeout(ctx, 1500*time.Millisecond) // the leader waits 5 s for all checks
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", hostfilter.Script)
	cmd.WaitDelay = 100 * time.Millisecond
	out, _ := cmd.Output() // the sections before a timeout are usable
	return hostfilter.Parse(string(out))
}
