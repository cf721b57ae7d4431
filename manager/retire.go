package manager

import (
	"context"
	"fmt"

	"shoal/internal/noderpc"

	"github.com/containerd/errdefs"
)

// PathRetire is where any node is told that it is a worker. It answers with 200
// once it runs no manager and has forgotten the log of the one that it ran. ParamNode
// has the id of the node that is meant: its machine may be another one by now.
const (
	PathRetire = "/rpc/retire"
	ParamNode  = "node"
)

// retire tells a node that it is a worker, and returns nil if it is nothing else
// any more. A node that is promoted again before that would forget the log that
// it votes by.
func (m *membership) retire(ctx context.Context, s memberStep) error {
	if m.nodes.byAddr == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, summonTime)
	defer cancel()
	err := noderpc.Send(ctx, m.nodes.byAddr.RoundTrip, noderpc.Post(s.addr, PathRetire+"?"+ParamNode+"="+s.nodeID, nil))
	switch {
	case noderpc.IsUnreachable(err): // without its kind ErrUnavailable, which logStep would not report
		return fmt.Errorf("node %s is unreachable at %s: %s: %w", s.nodeID, s.addr, err.Error(), errdefs.ErrFailedPrecondition)
	case err != nil:
		return fmt.Errorf("node %s is not ready to change role: %w: %w", s.nodeID, err, errdefs.ErrUnavailable)
	}
	return nil
}
