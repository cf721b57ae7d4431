package client

import (
	"context"
	"net/http"
	"time"

	"shoal/api"
	"shoal/api/failure"
	"shoal/api/notify"
)

// Problems returns what needs a person, the most serious first. It needs a manager, but no leader.
func (c *Client) Problems(ctx context.Context) ([]api.Problem, error) {
	return get[[]api.Problem](ctx, c, api.ProblemsPath)
}

// Failures returns records and counts of the failure history.
func (c *Client) Failures(ctx context.Context, q failure.Query) (failure.History, error) {
	values := params{"service": q.Service, "stack": q.Stack, "task": q.Task, "limit": optional(q.Limit), "logs": optional(q.Logs)}
	return get[failure.History](ctx, c, failure.Path+values.encode())
}

// ServiceFailure returns the status and output of the task that has kept a service from converging.
// Tasks that were created before since do not count.
func (c *Client) ServiceFailure(ctx context.Context, ref string, since time.Time) (failure.Cause, error) {
	values := params{}
	if !since.IsZero() {
		values["since"] = since.Format(time.RFC3339Nano)
	}
	return get[failure.Cause](ctx, c, objectPath("services", ref)+"/failure"+values.encode())
}

// AddDestination sends a test message to a destination for notifications, and stores it if that is accepted.
func (c *Client) AddDestination(ctx context.Context, spec notify.Spec) error {
	return c.call(ctx, http.MethodPost, notify.Path, nil, spec, nil)
}

// ListDestinations returns the destinations by name, without their secrets.
func (c *Client) ListDestinations(ctx context.Context) ([]notify.Destination, error) {
	return get[[]notify.Destination](ctx, c, notify.Path)
}

// RemoveDestination removes a destination and its undelivered messages.
func (c *Client) RemoveDestination(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, objectPath("destinations", name), nil, nil, nil)
}

// TestDestination sends a test message from the leader.
func (c *Client) TestDestination(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodPost, objectPath("destinations", name)+"/test", nil, nil, nil)
}
