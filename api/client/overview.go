package client

import (
	"context"

	"shoal/api/overview"
)

// Overview returns a summary of nodes and services, and one page of their tasks.
func (c *Client) Overview(ctx context.Context, q overview.Query) (overview.Overview, error) {
	query := params{"service": q.Service, "stack": q.Stack, "node": q.Node, "offset": optional(q.Offset), "limit": optional(q.Limit)}
	return get[overview.Overview](ctx, c, overview.Path+query.encode())
}
