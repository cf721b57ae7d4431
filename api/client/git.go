package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"shoal/api/gitspec"
)

func gitSourcePath(stack string) string { return objectPath("git-sources", stack) }

// ListGitSources returns the sources of the given stacks, or of all, ordered by stack.
func (c *Client) ListGitSources(ctx context.Context, stacks ...string) ([]gitspec.Source, error) {
	return get[[]gitspec.Source](ctx, c, gitspec.Path+"?"+url.Values{"stack": stacks}.Encode())
}

// InspectGitSource returns the source of a stack.
func (c *Client) InspectGitSource(ctx context.Context, stack string) (gitspec.Source, error) {
	return get[gitspec.Source](ctx, c, gitSourcePath(stack))
}

// CreateGitSource adds a source. The cluster removes it again if its first commit cannot be read or is refused.
func (c *Client) CreateGitSource(ctx context.Context, request gitspec.Create) error {
	return c.call(ctx, http.MethodPost, gitspec.Path, nil, request, nil)
}

// UpdateGitSource changes a source, which then reads its repository again. It does not wait for that.
func (c *Client) UpdateGitSource(ctx context.Context, update gitspec.Update) (gitspec.Source, error) {
	return post[gitspec.Source](ctx, c, gitSourcePath(update.Stack), update)
}

// RemoveGitSource removes a source, and leaves its stack running.
func (c *Client) RemoveGitSource(ctx context.Context, stack string) error {
	return c.call(ctx, http.MethodDelete, gitSourcePath(stack), nil, nil, nil)
}

// SyncGitSource has the newest commit deployed, also over changes that users have made. It does not wait.
func (c *Client) SyncGitSource(ctx context.Context, stack string) error {
	return c.call(ctx, http.MethodPost, gitSourcePath(stack)+"/sync", nil, struct{}{}, nil)
}

// RebuildGitSource is SyncGitSource with builds from the newest base images.
func (c *Client) RebuildGitSource(ctx context.Context, stack string) error {
	return c.call(ctx, http.MethodPost, gitSourcePath(stack)+"/rebuild", nil, struct{}{}, nil)
}

// PauseGitSource keeps a source from deploying.
func (c *Client) PauseGitSource(ctx context.Context, stack string) error {
	return c.call(ctx, http.MethodPost, gitSourcePath(stack)+"/pause", nil, struct{}{}, nil)
}

// ResumeGitSource ends a pause.
func (c *Client) ResumeGitSource(ctx context.Context, stack string) error {
	return c.call(ctx, http.MethodPost, gitSourcePath(stack)+"/resume", nil, struct{}{}, nil)
}

// GitSourceHeartbeat is InspectGitSource for the task of a source, which adds the time of its last poll. That may be zero.
func (c *Client) GitSourceHeartbeat(ctx context.Context, stack string, polledAt time.Time) (gitspec.Source, error) {
	return get[gitspec.Source](ctx, c, gitSourcePath(stack)+params{"polled": polledAt.UTC().Format(time.RFC3339)}.encode())
}

// AwaitGitSync is GitSourceHeartbeat, but responds only when a sync is requested, or after gitspec.SyncWait.
func (c *Client) AwaitGitSync(ctx context.Context, stack string, polledAt time.Time) (gitspec.Source, error) {
	return get[gitspec.Source](ctx, c, gitSourcePath(stack)+params{"polled": polledAt.UTC().Format(time.RFC3339), "wait": "true"}.encode())
}

// ReportOnGitSource is for the task of a source.
func (c *Client) ReportOnGitSource(ctx context.Context, stack string, report gitspec.Report) error {
	return c.call(ctx, http.MethodPost, gitSourcePath(stack)+"/report", nil, report, nil)
}
