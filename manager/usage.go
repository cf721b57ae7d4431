package manager

import (
	"context"

	"shoal/api/usage"
	"shoal/manager/top"
)

// nodeUsage returns a node's latest measurements. The error is ErrNotImplemented
// if the node runs a version without them. ctx should have a deadline.
func (m *Manager) nodeUsage(ctx context.Context, nodeID string) (usage.Report, error) {
	return top.NewNodes(m.agents).Report(ctx, nodeID)
}
