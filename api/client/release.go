package client

import (
	"context"
	"net/http"
	"strconv"

	"shoal/api/appspec"
	"shoal/api/stackspec"
)

// ListReleases returns all releases by name, including uninstalled ones that are still stored.
func (c *Client) ListReleases(ctx context.Context) ([]appspec.Release, error) {
	return get[[]appspec.Release](ctx, c, prefix+"/releases")
}

// InspectRelease returns the history and the latest operation of a release.
func (c *Client) InspectRelease(ctx context.Context, name string) (appspec.Release, error) {
	return get[appspec.Release](ctx, c, objectPath("releases", name))
}

// ReleaseContent returns a revision's values and rendered objects. The call is audited.
func (c *Client) ReleaseContent(ctx context.Context, name string, revision uint64) (appspec.Content, error) {
	return get[appspec.Content](ctx, c, revisionPath(name, revision))
}

// ReleaseDetails returns a revision's notes and the state of the services, without sensitive values.
func (c *Client) ReleaseDetails(ctx context.Context, name string, revision uint64) (appspec.Details, error) {
	return get[appspec.Details](ctx, c, revisionPath(name, revision)+"/details")
}

func revisionPath(release string, revision uint64) string {
	return objectPath("releases", release) + "/revisions/" + strconv.FormatUint(revision, 10)
}

// ReleaseLookup returns the secrets and configs that a release has rendered. The call is audited.
func (c *Client) ReleaseLookup(ctx context.Context, name string) (appspec.Lookup, error) {
	return get[appspec.Lookup](ctx, c, objectPath("releases", name)+"/lookup")
}

// ReleaseDrift returns the plan that would undo the changes made to a release by hand.
// In its actions, Old is the live service and New is the deployed revision's.
func (c *Client) ReleaseDrift(ctx context.Context, name string) (stackspec.Plan, error) {
	return get[stackspec.Plan](ctx, c, objectPath("releases", name)+"/drift")
}

// DeployRelease starts an install or upgrade. Follow it with [Client.InspectRelease].
func (c *Client) DeployRelease(ctx context.Context, name string, d appspec.Deploy) (appspec.Result, error) {
	return post[appspec.Result](ctx, c, objectPath("releases", name), d)
}

// RollbackRelease starts a rollback.
func (c *Client) RollbackRelease(ctx context.Context, name string, r appspec.Rollback) (appspec.Result, error) {
	return post[appspec.Result](ctx, c, objectPath("releases", name)+"/rollback", r)
}

// UninstallRelease starts an uninstall. If it succeeds, the release is deleted, unless
// its history or volumes are kept.
func (c *Client) UninstallRelease(ctx context.Context, name string, u appspec.Uninstall) (appspec.Result, error) {
	return post[appspec.Result](ctx, c, objectPath("releases", name)+"/uninstall", u)
}

// TestRelease starts the test hooks of the deployed revision.
func (c *Client) TestRelease(ctx context.Context, name string, t appspec.Test) (appspec.Result, error) {
	return post[appspec.Result](ctx, c, objectPath("releases", name)+"/test", t)
}

// CancelRelease makes the operation in progress fail, so that an atomic one rolls back.
func (c *Client) CancelRelease(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodPost, objectPath("releases", name)+"/cancel", nil, nil, nil)
}
