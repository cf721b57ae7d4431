package client

import (
	"context"
	"net/http"

	"shoal/api"
)

// InspectMaintenance returns what a drain or a reboot of a node would stop.
func (c *Client) InspectMaintenance(ctx context.Context, node string) (api.Maintenance, error) {
	return get[api.Maintenance](ctx, c, objectPath("nodes", node)+"/maintenance")
}

// StartMaintenance drains a node of the tasks that can run elsewhere. Setting its availability ends the maintenance.
func (c *Client) StartMaintenance(ctx context.Context, node string) error {
	return c.call(ctx, http.MethodPost, objectPath("nodes", node)+"/maintenance", nil, nil, nil)
}
