//go:build docker

package network

import (
	"testing"

	"shoal/integration/harness"
)

// TestTwoNodes runs its scenarios on a manager and a worker.
func TestTwoNodes(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	s.Alone(t, "DockerSeesNetworks", dockerSeesNetworks)
	s.Alone(t, "Endpoints", namedEndpoints)
	s.Alone(t, "UDP", udpClientsKeepTheirSocket) // last: it flushes the engine's firewall rules
}
