package client

import (
	"context"
	"net/http"

	"shoal/api/autoscale"
)

// ListAutoscalers returns the status of every service with a policy, by name.
func (c *Client) ListAutoscalers(ctx context.Context) ([]autoscale.Status, error) {
	return get[[]autoscale.Status](ctx, c, prefix+"/autoscalers")
}

// InspectAutoscaler returns the status of a service's autoscaler.
func (c *Client) InspectAutoscaler(ctx context.Context, service string) (autoscale.Status, error) {
	return get[autoscale.Status](ctx, c, objectPath("autoscalers", service))
}

// SetAutoscaler replaces the policy of a service. A policy that is in the label stays there.
func (c *Client) SetAutoscaler(ctx context.Context, service string, p autoscale.Policy) error {
	return c.call(ctx, http.MethodPost, objectPath("autoscalers", service), nil, p, nil)
}

// RemoveAutoscaler removes a policy. The service keeps its replicas, or wakes if it sleeps.
func (c *Client) RemoveAutoscaler(ctx context.Context, service string) error {
	return c.call(ctx, http.MethodDelete, objectPath("autoscalers", service), nil, nil, nil)
}

// PauseAutoscaler stops scaling. A sleeping service still wakes on a connection.
func (c *Client) PauseAutoscaler(ctx context.Context, service string) error {
	return c.call(ctx, http.MethodPost, objectPath("autoscalers", service)+"/pause", nil, nil, nil)
}

// ResumeAutoscaler ends a pause and the effects of scaling by hand.
func (c *Client) ResumeAutoscaler(ctx context.Context, service string) error {
	return c.call(ctx, http.MethodPost, objectPath("autoscalers", service)+"/resume", nil, nil, nil)
}

// ScalingHistory returns the decisions of a service's autoscaler, newest first.
func (c *Client) ScalingHistory(ctx context.Context, service string) ([]autoscale.Decision, error) {
	return get[[]autoscale.Decision](ctx, c, objectPath("autoscalers", service)+"/history")
}
