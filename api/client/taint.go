package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/schedspec"
)

// InspectNode returns a node with shoal's extensions.
func (c *Client) InspectNode(ctx context.Context, ref string) (api.Node, error) {
	return get[api.Node](ctx, c, "/nodes/"+url.PathEscape(ref))
}

// SetNodeTaints replaces the taints of an inspected node, unless it has changed since.
func (c *Client) SetNodeTaints(ctx context.Context, node swarm.Node, taints []schedspec.Taint) error {
	path := objectPath("nodes", node.ID) + "/taints" + params{"version": node.Version.String()}.encode()
	return c.call(ctx, http.MethodPost, path, nil, api.NodeTaints{Taints: taints}, nil)
}
