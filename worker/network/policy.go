package network

import (
	"context"
	"net/netip"
	"slices"

	"shoal/core/assignment"
)

// AwaitPolicy waits until the network policy of a task, if it has one, applies to its mesh address.
// That address comes back from the managers, and until then this host can connect to any of its ports.
func (n *Network) AwaitPolicy(ctx context.Context, t assignment.Task, mesh netip.Addr) error {
	if k := n.Known(); k == nil || k.Services[t.ServiceID].Policy == nil {
		return nil
	}
	_, err := n.await(ctx, func(k assignment.Known) string {
		if !slices.Contains(k.Endpoints[t.ID].Mesh, mesh) {
			return "the mesh address of task " + t.ID
		}
		return ""
	})
	if err != nil {
		return err
	}
	_, generation, _ := n.newest()
	return n.inEffect(ctx, generation)
}
