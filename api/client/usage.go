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

// NodeDiskUsage returns what occupies the disks of the given nodes, or of all. Nodes measure it for the call.
func (c *Client) NodeDiskUsage(ctx context.Context, refs ...string) ([]usage.NodeSpace, error) {
	return get[[]usage.NodeSpace](ctx, c, prefix+"/usage/disks?"+url.Values{"node": refs}.Encode())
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

// Figures returns the requests and the usage in a range of the last week, as a series and as totals.
func (c *Client) Figures(ctx context.Context, q usage.Query) (usage.Figures, error) {
	return get[usage.Figures](ctx, c, prefix+"/usage/figures?"+q.Values().Encode())
}

// RequestLog returns failed and slow requests from all proxies.
func (c *Client) RequestLog(ctx context.Context, q usage.LogQuery) (usage.RequestLog, error) {
	return get[usage.RequestLog](ctx, c, prefix+"/usage/requests?"+q.Values().Encode())
}
