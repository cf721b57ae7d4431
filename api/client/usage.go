package client

import (
	"context"
	"net/url"

	"shoal/api/usage"
)

// NodeUsage returns the current usage of the given nodes, or of all.
func (c *Client) NodeUsage(ctx context.Context, refs ...string) ([]usage.NodeUsage, error) {
	return get[[]usage.NodeUsage](ctx, c, prefix+"/usage/nodes?"+url.Values{"node": refs}.Encode())
}

// ServiceUsage returns the current usage of the given services, or of all, with suggested reservations.
func (c *Client) ServiceUsage(ctx context.Context, refs ...string) ([]usage.ServiceUsage, error) {
	return get[[]usage.ServiceUsage](ctx, c, prefix+"/usage/services?"+url.Values{"service": refs}.Encode())
}

// NodeUsageHistory returns the last hour of samples of a node's tasks.
func (c *Client) NodeUsageHistory(ctx context.Context, ref string) (usage.History, error) {
	return get[usage.History](ctx, c, objectPath("usage/nodes", ref)+"/history")
}

// ServiceUsageHistory returns the last hour of samples of a service's tasks.
func (c *Client) ServiceUsageHistory(ctx context.Context, ref string) (usage.History, error) {
	return get[usage.History](ctx, c, objectPath("usage/services", ref)+"/history")
}
