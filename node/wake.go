package node

import (
	"context"

	"shoal/manager"
)

// wakeService asks the leader to start a task of a sleeping service.
func (m *member) wakeService(ctx context.Context, serviceID string) error {
	return m.rpc(ctx, manager.PathWake, manager.Wake{ServiceID: serviceID}, nil)
}
