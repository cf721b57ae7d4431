package route

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/cli/command"
	"shoal/internal/backoff"
)

const (
	proxyTimeout = 10 * time.Second
	proxyPoll    = 100 * time.Millisecond
)

// awaitProxies waits until the proxies have a change that was just stored, and names those that may not.
func awaitProxies(ctx context.Context, s *command.Shell, api *client.Client) error {
	deadline := time.Now().Add(proxyTimeout)
	for {
		status, err := api.ListRoutes(ctx)
		if err != nil {
			return fmt.Errorf("the change is stored, but the proxies could not be asked for it: %w", err)
		}
		isPending := slices.ContainsFunc(status.Nodes, func(n ingress.NodeStatus) bool { return n.Outdated })
		if !isPending || time.Now().After(deadline) {
			s.Warn(unconfirmed(status.Nodes))
			return nil
		}
		if err := backoff.Pause(ctx, proxyPoll); err != nil {
			return err
		}
	}
}

func unconfirmed(nodes []ingress.NodeStatus) (warnings []string) {
	for _, n := range nodes {
		if n.Outdated || !n.Serving {
			warnings = append(warnings, fmt.Sprintf("the proxy on node %s has not confirmed the change, and may still serve as before: see 'shoal route ls'", n.Name))
		}
	}
	return warnings
}
