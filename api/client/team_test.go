package client_test

import (
	"context"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/api/quotaspec"
	"shoal/api/stackspec"
)

func teamRequests(ctx context.Context, c *client.Client) map[string]error {
	return map[string]error{
		"POST /shoal/v1/stacks/shop/stop":           errOf(c.StopStack(ctx, "shop")),
		"POST /shoal/v1/stacks/test/clone":          errOf(c.CloneStack(ctx, "test", stackspec.CloneRequest{})),
		"POST /shoal/v1/stacks/test/open?plan=true": errOf(c.OpenClone(ctx, "test", true)),
		"GET /shoal/v1/stacks/shop/rehearsals":      errOf(c.ListRehearsals(ctx, "shop")),
		"DELETE /shoal/v1/stacks/shop/rehearsals/a": c.CancelRehearsal(ctx, "shop", "a"),
		"POST /shoal/v1/stacks/shop/start":          errOf(c.StartStack(ctx, "shop")),
		"GET /shoal/v1/quotas":                      errOf(c.ListQuotas(ctx)),
		"POST /shoal/v1/quotas":                     errOf(c.PutQuota(ctx, quotaspec.Spec{})),
		"DELETE /shoal/v1/quotas/shop":              c.RemoveQuota(ctx, "shop"),

		"GET /shoal/v1/login":                        errOf(c.LoginOptions(ctx)),
		"POST /shoal/v1/login/start":                 errOf(c.StartLogin(ctx, access.LoginStart{})),
		"POST /shoal/v1/login":                       errOf(c.Login(ctx, access.LoginRequest{})),
		"GET /shoal/v1/providers":                    errOf(c.ListProviders(ctx)),
		"POST /shoal/v1/providers":                   errOf(c.CreateProvider(ctx, access.ProviderSpec{})),
		"POST /shoal/v1/providers/id":                errOf(c.UpdateProvider(ctx, "id", access.ProviderUpdate{})),
		"DELETE /shoal/v1/providers/id":              c.RemoveProvider(ctx, "id"),
		"POST /shoal/v1/providers/id/rules":          errOf(c.AddRule(ctx, "id", access.Rule{}, "")),
		"POST /shoal/v1/providers/id/rules?before=2": errOf(c.AddRule(ctx, "id", access.Rule{}, "2")),
		"DELETE /shoal/v1/providers/id/rules/2":      c.RemoveRule(ctx, "id", "2"),

		"GET /shoal/v1/git-sources?stack=shop":                                     errOf(c.ListGitSources(ctx, "shop")),
		"POST /shoal/v1/git-sources":                                               c.CreateGitSource(ctx, gitspec.Create{}),
		"GET /shoal/v1/git-sources/shop":                                           errOf(c.InspectGitSource(ctx, "shop")),
		"DELETE /shoal/v1/git-sources/shop":                                        c.RemoveGitSource(ctx, "shop"),
		"POST /shoal/v1/git-sources/shop/rebuild":                                  c.RebuildGitSource(ctx, "shop"),
		"GET /shoal/v1/image-tags?stack=shop":                                      errOf(c.ListImageTags(ctx, "shop")),
		"GET /shoal/v1/registries?check=true":                                      errOf(c.CheckRegistryLogins(ctx)),
		"GET /shoal/v1/git-sources/shop?polled=0001-01-01T00%3A00%3A00Z&wait=true": errOf(c.AwaitGitSync(ctx, "shop", time.Time{})),
		"GET /shoal/v1/stacks/shop/registries":                                     errOf(c.ListStackRegistries(ctx, "shop")),
		"GET /shoal/v1/registries":                                                 errOf(c.ListRegistryLogins(ctx)),
		"POST /shoal/v1/registries/ghcr.io":                                        errOf(c.PutRegistryLogin(ctx, imagespec.LoginRequest{Registry: "ghcr.io"})),
		"DELETE /shoal/v1/registries/ghcr.io":                                      c.RemoveRegistryLogin(ctx, "ghcr.io"),
		"POST /shoal/v1/images/build":                                              errOf(c.BuildImage(ctx, imagespec.BuildRequest{}, nil, func(imagespec.BuildEvent) {})),
		"POST /shoal/v1/git-sources/shop/sync":                                     c.SyncGitSource(ctx, "shop"),
		"POST /shoal/v1/git-sources/shop/pause":                                    c.PauseGitSource(ctx, "shop"),
		"POST /shoal/v1/git-sources/shop/resume":                                   c.ResumeGitSource(ctx, "shop"),
		"POST /shoal/v1/git-sources/shop/report":                                   c.ReportOnGitSource(ctx, "shop", gitspec.Report{}),
	}
}
