package client_test

import (
	"context"
	"io"
	"net/http"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/failure"
	"shoal/api/gitspec"
	"shoal/api/notify"
	"shoal/api/overview"
	"shoal/api/stackspec"
)

func accessRequests(ctx context.Context, c *client.Client) map[string]error {
	archive := func() (io.ReadCloser, error) { return http.NoBody, nil }
	return map[string]error{
		"POST /shoal/v1/images/upload?name=web":     errOf(c.UploadImage(ctx, "web", archive)),
		"POST /shoal/v1/images/offer":               errOf(c.OfferImage(ctx, stackspec.ImageOffer{})),
		"POST /shoal/v1/images/adopt":               c.AdoptImage(ctx, stackspec.UploadedImage{}),
		"GET /shoal/v1/stacks/shop/volumes":         errOf(c.StackVolumes(ctx, "shop")),
		"DELETE /shoal/v1/stacks/shop?volumes=true": c.RemoveStackWithVolumes(ctx, "shop"),
		"GET /shoal/v1/failures?logs=true":          errOf(c.Failures(ctx, failure.Query{Logs: true})),
		"GET /shoal/v1/services/web/failure":        errOf(c.ServiceFailure(ctx, "web", time.Time{})),
		"GET /shoal/v1/destinations":                errOf(c.ListDestinations(ctx)),
		"POST /shoal/v1/destinations":               c.AddDestination(ctx, notify.Spec{Name: "ops"}),
		"DELETE /shoal/v1/destinations/ops":         c.RemoveDestination(ctx, "ops"),
		"POST /shoal/v1/destinations/ops/test":      c.TestDestination(ctx, "ops"),
		"GET /shoal/v1/whoami":                      errOf(c.Whoami(ctx)),
		"GET /shoal/v1/tokens":                      errOf(c.ListTokens(ctx)),
		"POST /shoal/v1/tokens":                     errOf(c.CreateToken(ctx, access.CreateRequest{Name: "ci"})),
		"DELETE /shoal/v1/tokens?owner=ops":         errOf(c.RemoveTokensOf(ctx, "ops")),
		"POST /shoal/v1/tokens/ci":                  c.UpdateToken(ctx, "ci", access.UpdateRequest{}),
		"POST /shoal/v1/token-confirmation":         c.ConfirmTokens(ctx),
		"DELETE /shoal/v1/login":                    c.Logout(ctx),
		"POST /shoal/v1/git-sources/shop":           errOf(c.UpdateGitSource(ctx, gitspec.Update{Stack: "shop"})),
		"DELETE /shoal/v1/tokens/ci":                c.RemoveToken(ctx, "ci"),
		"GET /shoal/v1/overview?limit=5&stack=shop": errOf(c.Overview(ctx, overview.Query{Stack: "shop", Limit: 5})),
	}
}
