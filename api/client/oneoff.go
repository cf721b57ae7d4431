package client

import (
	"context"

	"shoal/api"
	"shoal/api/stackspec"
)

// CreateOneOff prepares a one-off task of a service. Use [WithRequestID] to make it safe to retry.
func (c *Client) CreateOneOff(ctx context.Context, service string, r api.OneOffRequest) (api.OneOff, error) {
	return c.CreateStackOneOff(ctx, service, stackspec.OneOffRequest{OneOffRequest: r})
}

// CreateStackOneOff is [Client.CreateOneOff] for a service that may not be deployed.
func (c *Client) CreateStackOneOff(ctx context.Context, service string, r stackspec.OneOffRequest) (api.OneOff, error) {
	return post[api.OneOff](ctx, c, objectPath("services", service)+"/run", r)
}

// RenewOneOff starts a one-off task or keeps it alive. It must be called within each [api.OneOffLease].
func (c *Client) RenewOneOff(ctx context.Context, serviceID string, h api.OneOffHeartbeat) (api.OneOff, error) {
	return post[api.OneOff](ctx, c, objectPath("services", serviceID)+"/heartbeat", h)
}
