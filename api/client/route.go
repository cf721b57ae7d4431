package client

import (
	"context"
	"net/http"

	"shoal/api/ingress"
)

// ListRoutes returns the HTTP routes and the state of the proxies.
func (c *Client) ListRoutes(ctx context.Context) (ingress.Status, error) {
	return get[ingress.Status](ctx, c, prefix+"/routes")
}

// RouteSettings returns the settings for all routes.
func (c *Client) RouteSettings(ctx context.Context) (ingress.StoredSettings, error) {
	return get[ingress.StoredSettings](ctx, c, prefix+"/route-settings")
}

// UpdateRouteSettings replaces the settings of the version that RouteSettings has returned.
func (c *Client) UpdateRouteSettings(ctx context.Context, s ingress.StoredSettings) error {
	return c.call(ctx, http.MethodPost, prefix+"/route-settings", nil, s, nil)
}
