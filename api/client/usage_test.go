package client_test

import (
	"context"
	"time"

	"shoal/api/client"
	"shoal/api/usage"
)

func usageRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/usage/figures?since=1970-01-01T00%3A01%3A00Z&stack=shop&step=1m0s": errOf(c.Figures(ctx, usage.Query{
			Stack: "shop", Since: time.Unix(60, 0), Step: time.Minute,
		})),
		"GET /shoal/v1/usage/requests?host=a.test&status=5xx": errOf(c.RequestLog(ctx, usage.LogQuery{Host: "a.test", Status: "5xx"})),

		"GET /shoal/v1/usage/nodes?node=a&node=b":  errOf(c.NodeUsage(ctx, "a", "b")),
		"GET /shoal/v1/usage/services?service=web": errOf(c.ServiceUsage(ctx, "web")),
		"GET /shoal/v1/usage/disks?node=a&node=b":  errOf(c.NodeDiskUsage(ctx, "a", "b")),
		"GET /shoal/v1/usage/nodes/a/history":      errOf(c.NodeUsageHistory(ctx, "a")),
		"GET /shoal/v1/usage/services/web/history": errOf(c.ServiceUsageHistory(ctx, "web")),
	}
}
