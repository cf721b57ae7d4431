package client

import (
	"context"

	"shoal/api"
)

// CreateOneOff prepares a one-off task of a service. Use [WithRequestID] to make it safe to retry.
func (c *Client) CreateOneOff(ctx context.Context, service string, r api.OneOffRequest) (api.OneOff, error) {
	return post[api.OneOff](ctx, c, objectPath("services", service)+"/run", r)
}

// RenewOneOff starts a one-off task or keeps it alive. It must be called within each [api.OneOffLease].
func (c *Client) RenewOneOff(ctx context.Context, serviceID string, h api.OneOffHeartbeat) (api.OneOff, error) {
	return post[api.OneOff](ctx, c, objectPath("services", serviceID)+"/heartbeat", h)
}
