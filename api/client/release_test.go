package client_test

import (
	"context"

	"shoal/api/appspec"
	"shoal/api/client"
)

func releaseRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"GET /shoal/v1/releases":                          errOf(c.ListReleases(ctx)),
		"GET /shoal/v1/releases/shop":                     errOf(c.InspectRelease(ctx, "shop")),
		"GET /shoal/v1/releases/shop/drift":               errOf(c.ReleaseDrift(ctx, "shop")),
		"GET /shoal/v1/releases/shop/lookup":              errOf(c.ReleaseLookup(ctx, "shop")),
		"GET /shoal/v1/releases/shop/revisions/2":         errOf(c.ReleaseContent(ctx, "shop", 2)),
		"GET /shoal/v1/releases/shop/revisions/2/details": errOf(c.ReleaseDetails(ctx, "shop", 2)),
		"POST /shoal/v1/releases/shop":                    errOf(c.DeployRelease(ctx, "shop", appspec.Deploy{})),
		"POST /shoal/v1/releases/shop/rollback":           errOf(c.RollbackRelease(ctx, "shop", appspec.Rollback{})),
		"POST /shoal/v1/releases/shop/test":               errOf(c.TestRelease(ctx, "shop", appspec.Test{})),
		"POST /shoal/v1/releases/shop/uninstall":          errOf(c.UninstallRelease(ctx, "shop", appspec.Uninstall{})),
		"POST /shoal/v1/releases/shop/cancel":             c.CancelRelease(ctx, "shop"),
	}
}
