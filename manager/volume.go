package manager

import (
	"context"
	"net"

	"shoal/api/volumerpc"
	"shoal/internal/wire"
)

// newAgentTransport reaches nodes by their ID, which takes the place of the host in URLs.
// The handshake verifies the ID, so a node that took over an address gets no calls.
func (m *Manager) newAgentTransport() *wire.Transport {
	return NewTransport(func(ctx context.Context, addr, _ string) (net.Conn, error) {
		nodeID, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return m.dialNodeID(ctx, nodeID)
	})
}

func (m *Manager) volumeAgent(nodeID string) volumerpc.Agent {
	return volumerpc.NewClient(m.agents, nodeID)
}
