package client_test

import (
	"context"

	"shoal/api/client"
)

func usageRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/usage/nodes?node=a&node=b":  errOf(c.NodeUsage(ctx, "a", "b")),
		"GET /shoal/v1/usage/services?service=web": errOf(c.ServiceUsage(ctx, "web")),
		"GET /shoal/v1/usage/nodes/a/history":      errOf(c.NodeUsageHistory(ctx, "a")),
		"GET /shoal/v1/usage/services/web/history": errOf(c.ServiceUsageHistory(ctx, "web")),
	}
}
