package client

import (
	"context"

	"shoal/api/access"
)

// Whoami returns the name and rights of this client's credential.
func (c *Client) Whoami(ctx context.Context) (access.Identity, error) {
	return get[access.Identity](ctx, c, prefix+"/whoami")
}
