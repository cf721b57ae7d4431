package manager

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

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
func (m *Manager) retire(ctx context.Context, s memberStep) error {
	if m.nodes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, summonTime)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+s.addr+PathRetire+"?"+ParamNode+"="+s.nodeID, nil)
	if err != nil {
		return fmt.Errorf("node %s: %w", s.nodeID, err)
	}
	response, err := m.nodes.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("node %s is unreachable at %s: %w: %w", s.nodeID, s.addr, err, errdefs.ErrFailedPrecondition)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	return fmt.Errorf("node %s is not ready to change role: %s: %w", s.nodeID, bytes.TrimSpace(text), errdefs.ErrUnavailable)
}
