package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
)

// ListRegistryLogins returns the cluster's logins, without their passwords.
func (c *Client) ListRegistryLogins(ctx context.Context) ([]imagespec.Login, error) {
	return get[[]imagespec.Login](ctx, c, imagespec.LoginsPath)
}

// ListStackRegistries returns the registries whose logins cover a stack, which need not exist. Its deployers may ask.
func (c *Client) ListStackRegistries(ctx context.Context, stack string) ([]string, error) {
	return get[[]string](ctx, c, objectPath("stacks", stack)+"/registries")
}

// CheckRegistryLogins is ListRegistryLogins after the registries have checked them.
func (c *Client) CheckRegistryLogins(ctx context.Context) ([]imagespec.Login, error) {
	return get[[]imagespec.Login](ctx, c, imagespec.LoginsPath+"?check=true")
}

// PutRegistryLogin checks a login with its registry, and creates or replaces it.
func (c *Client) PutRegistryLogin(ctx context.Context, request imagespec.LoginRequest) (imagespec.Login, error) {
	return post[imagespec.Login](ctx, c, objectPath("registries", request.Registry), request)
}

// RemoveRegistryLogin removes the login for a registry.
func (c *Client) RemoveRegistryLogin(ctx context.Context, host string) error {
	return c.call(ctx, http.MethodDelete, objectPath("registries", host), nil, nil, nil)
}

// ListImageTags asks the registries whether the tags of all services, or of those in some stacks, have moved.
func (c *Client) ListImageTags(ctx context.Context, stacks ...string) ([]imagespec.Tag, error) {
	return get[[]imagespec.Tag](ctx, c, imagespec.TagsPath+"?"+url.Values{"stack": stacks}.Encode())
}

type stackKey struct{}

// WithStack makes [Client.DistributionInspect] use the registry logins that cover a stack.
func WithStack(ctx context.Context, stack string) context.Context {
	return context.WithValue(ctx, stackKey{}, stack)
}

// DistributionInspect asks a registry about an image. A login of the cluster takes precedence over auth.
// Without [WithStack], only a login that covers services outside stacks does.
func (c Client) DistributionInspect(ctx context.Context, image, auth string) (found registry.DistributionInspect, _ error) {
	stack, _ := ctx.Value(stackKey{}).(string)
	if stack == "" {
		return c.Client.DistributionInspect(ctx, image, auth)
	}
	path := "/distribution/" + image + "/json" + params{"stack": stack}.encode()
	err := c.call(ctx, http.MethodGet, path, map[string]string{registry.AuthHeader: auth}, nil, &found)
	return found, err
}

// ResolveImage asks what the tag of an image means for a stack, and compares it with the digests that run.
// A login of the cluster takes precedence over auth.
func (c *Client) ResolveImage(ctx context.Context, stack, image, auth string, running []string) (found imagespec.Resolution, _ error) {
	query := url.Values{"resolve": {"true"}, "stack": {stack}, "running": running}
	err := c.call(ctx, http.MethodGet, "/distribution/"+image+"/json?"+query.Encode(), map[string]string{registry.AuthHeader: auth}, nil, &found)
	return found, err
}
