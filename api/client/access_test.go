package client_test

import (
	"context"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/overview"
)

func accessRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/whoami":                      errOf(c.Whoami(ctx)),
		"GET /shoal/v1/tokens":                      errOf(c.ListTokens(ctx)),
		"POST /shoal/v1/tokens":                     errOf(c.CreateToken(ctx, access.CreateRequest{Name: "ci"})),
		"DELETE /shoal/v1/tokens/ci":                c.RemoveToken(ctx, "ci"),
		"GET /shoal/v1/overview?limit=5&stack=shop": errOf(c.Overview(ctx, overview.Query{Stack: "shop", Limit: 5})),
	}
}
