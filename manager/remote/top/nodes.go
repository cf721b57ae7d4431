// Package top collects resource usage and its history from the nodes on demand, and relates it to
// reservations, limits and capacity. It stores nothing.
package top

import (
	"context"
	"net/http"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// maxResponseBytes allows for the history of about 2,500 tasks on one node.
const maxResponseBytes = 64 << 20

// Nodes calls the usage RPCs of nodes.
type Nodes struct{ transport http.RoundTripper }

// NewNodes takes a transport that accepts a node ID as the host of a URL.
func NewNodes(transport http.RoundTripper) Nodes { return Nodes{transport} }

// Report returns a node's latest measurements.
func (n Nodes) Report(ctx context.Context, nodeID string) (usage.Report, error) {
	return get[usage.Report](ctx, n, nodeID, usage.ReportPath)
}

func (n Nodes) summary(ctx context.Context, node *state.Node) (usage.Summary, error) {
	return get[usage.Summary](ctx, n, node.ID, usage.SummaryPath)
}

func get[T any](ctx context.Context, n Nodes, nodeID, path string) (T, error) {
	result, err := noderpc.Call[T](ctx, n.transport.RoundTrip, noderpc.Get(nodeID, path), maxResponseBytes)
	switch {
	case noderpc.IsUnreachable(err):
		err = apierr.Unavailable("node is unreachable: %v", err)
	}
	return result, err
}
