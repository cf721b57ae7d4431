package provision

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/swarm"
)

// promote makes a worker a manager if its placement says so, and waits until it takes part in Raft.
func (f *formation) promote(ctx context.Context, h *host) error {
	if !f.placement(h).IsPromoted() {
		return nil
	}
	f.progress(h, "promoting it to a manager")
	node, _, err := f.manager.NodeInspectWithRaw(ctx, h.Member.ID)
	if err != nil {
		return err
	}
	node.Spec.Role = swarm.NodeRoleManager
	if err := f.manager.NodeUpdate(ctx, node.ID, node.Version, node.Spec); err != nil {
		return fmt.Errorf("promote the node: %w", err)
	}
	return f.await(ctx, "the node to be a manager", func(ctx context.Context) error {
		node, _, err := f.manager.NodeInspectWithRaw(ctx, h.Member.ID)
		if err != nil {
			return err
		}
		if node.ManagerStatus == nil || node.ManagerStatus.Reachability != swarm.ReachabilityReachable {
			return fmt.Errorf("it is not a reachable manager: see 'shoal node inspect --pretty %s'", node.ID)
		}
		return nil
	})
}
