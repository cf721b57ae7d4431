package client

import (
	"context"

	"shoal/api"
)

// SetSecret adds a version to a secret and updates the services that use it.
func (c *Client) SetSecret(ctx context.Context, ref string, data []byte) (api.ValueSet, error) {
	return post[api.ValueSet](ctx, c, objectPath("secrets", ref)+"/set", api.ValueSetRequest{Data: data})
}

// SecretVersions returns the versions of a secret, newest first.
func (c *Client) SecretVersions(ctx context.Context, ref string) ([]api.ValueVersion, error) {
	return get[[]api.ValueVersion](ctx, c, objectPath("secrets", ref)+"/versions")
}

// SetConfig adds a version to a config and updates the services that use it.
func (c *Client) SetConfig(ctx context.Context, ref string, data []byte) (api.ValueSet, error) {
	return post[api.ValueSet](ctx, c, objectPath("configs", ref)+"/set", api.ValueSetRequest{Data: data})
}

// ConfigVersions returns the versions of a config, newest first.
func (c *Client) ConfigVersions(ctx context.Context, ref string) ([]api.ValueVersion, error) {
	return get[[]api.ValueVersion](ctx, c, objectPath("configs", ref)+"/versions")
}
