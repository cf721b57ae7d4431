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

// StartHostMaintenance makes the routes of a host respond with 503, or changes which clients they still serve.
func (c *Client) StartHostMaintenance(ctx context.Context, m ingress.Maintenance) error {
	return c.call(ctx, http.MethodPost, objectPath("routes", m.Host)+"/maintenance", nil, m, nil)
}

// EndHostMaintenance lets the routes of a host serve all clients again.
func (c *Client) EndHostMaintenance(ctx context.Context, host string) error {
	return c.call(ctx, http.MethodDelete, objectPath("routes", host)+"/maintenance", nil, nil, nil)
}

// PlanRouteSettings returns the routes that UpdateRouteSettings would add and remove.
func (c *Client) PlanRouteSettings(ctx context.Context, s ingress.StoredSettings) (ingress.SettingsPlan, error) {
	return post[ingress.SettingsPlan](ctx, c, prefix+"/route-settings/plan", s)
}
