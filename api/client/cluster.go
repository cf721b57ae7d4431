package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// InitSwarm creates a cluster and returns the ID of its first node.
func (c *Client) InitSwarm(ctx context.Context, r api.InitRequest) (string, error) {
	return post[string](ctx, c, "/swarm/init", r)
}

// InspectSwarm returns the cluster with its extended spec.
func (c *Client) InspectSwarm(ctx context.Context) (api.Swarm, error) {
	return get[api.Swarm](ctx, c, "/swarm")
}

// UpdateSwarm replaces the spec of a cluster that is still at the given version.
// Extensions that are nil in spec keep their values.
func (c *Client) UpdateSwarm(ctx context.Context, version swarm.Version, spec api.SwarmSpec) error {
	return c.call(ctx, http.MethodPost, "/swarm/update"+params{"version": version.String()}.encode(), nil, spec, nil)
}

// ListNodes returns the matching nodes, with the voting state of managers.
func (c *Client) ListNodes(ctx context.Context, o swarm.NodeListOptions) ([]api.Node, error) {
	filter, err := filters.ToJSON(o.Filters)
	if err != nil {
		return nil, err
	}
	return get[[]api.Node](ctx, c, "/nodes"+params{"filters": filter}.encode())
}

// DrainNode starts draining an inspected node. Each task keeps running until its
// replacement runs.
func (c *Client) DrainNode(ctx context.Context, node swarm.Node) error {
	node.Spec.Availability = swarm.NodeAvailabilityDrain
	query := params{"version": node.Version.String(), "startFirst": "true"}
	return c.call(ctx, http.MethodPost, "/nodes/"+url.PathEscape(node.ID)+"/update"+query.encode(), nil, node.Spec, nil)
}

// JoinToken returns a join token that expires after the given time.
func (c *Client) JoinToken(ctx context.Context, role swarm.NodeRole, expires time.Duration) (api.JoinToken, error) {
	return get[api.JoinToken](ctx, c, objectPath("join-token", string(role))+params{"expires": expires.String()}.encode())
}

// SignCertificate issues the client certificate of an admin for the API over TCP.
func (c *Client) SignCertificate(ctx context.Context, r api.ClientRequest) (api.ClientResponse, error) {
	path := prefix + "/certificates"
	if r.Revocable {
		path += "?revocable=true"
	}
	return post[api.ClientResponse](ctx, c, path, r)
}

// Audit returns the last entries of the audit log; 0 selects the manager's default.
func (c *Client) Audit(ctx context.Context, last int) ([]api.Audit, error) {
	return get[[]api.Audit](ctx, c, prefix+"/audit"+params{"last": optional(last)}.encode())
}

// Features returns the cluster's feature level and the version of each manager.
func (c *Client) Features(ctx context.Context) (api.Features, error) {
	return get[api.Features](ctx, c, prefix+"/features")
}

// FinalizeUpgrade raises the feature level. Managers cannot be downgraded afterwards.
func (c *Client) FinalizeUpgrade(ctx context.Context) (api.Features, error) {
	return post[api.Features](ctx, c, prefix+"/features", struct{}{})
}
