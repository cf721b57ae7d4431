// Package top collects resource usage from the nodes on demand, and relates it to
// reservations, limits and capacity. It stores nothing.
package top

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/internal/httperr"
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

func (n Nodes) summary(ctx context.Context, nodeID string) (usage.Summary, error) {
	return get[usage.Summary](ctx, n, nodeID, usage.SummaryPath)
}

func get[T any](ctx context.Context, n Nodes, nodeID, path string) (result T, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+nodeID+path, nil)
	if err != nil {
		return result, err
	}
	response, err := n.transport.RoundTrip(request)
	if err != nil {
		return result, apierr.Unavailable("node is unreachable: %v", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return result, refusal(response)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&result); err != nil {
		return result, apierr.Unavailable("cannot read the node's response: %v", err)
	}
	return result, nil
}

// refusal recognizes older nodes. They pass an unknown call to their manager, so a
// manager responds with 404 and a worker says that it is none.
func refusal(response *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status suffices
	err := httperr.Parse(response.StatusCode, text)
	if response.StatusCode == http.StatusNotFound || err.Error() == "this node is not a manager" {
		return apierr.NotImplemented("node does not report usage; upgrade shoal there")
	}
	return err
}
