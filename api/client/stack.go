package client

import (
	"context"
	"net/http"
	"net/url"

	"shoal/api/stackspec"
)

// ListStacks returns all stacks.
func (c *Client) ListStacks(ctx context.Context) ([]stackspec.Stack, error) {
	return get[[]stackspec.Stack](ctx, c, prefix+"/stacks")
}

// InspectStack returns a stack and the progress of its services.
func (c *Client) InspectStack(ctx context.Context, name string) (stackspec.Stack, error) {
	return get[stackspec.Stack](ctx, c, objectPath("stacks", name))
}

// DeployStack starts a deployment, or only plans it if d.Plan is set.
func (c *Client) DeployStack(ctx context.Context, name string, d stackspec.Deploy) (stackspec.Plan, error) {
	return post[stackspec.Plan](ctx, c, objectPath("stacks", name), d)
}

// PromoteStack is PromoteUpdate for all services of a stack. It returns the stack as the request leaves it.
func (c *Client) PromoteStack(ctx context.Context, name string, full bool) (stackspec.Stack, error) {
	return post[stackspec.Stack](ctx, c, objectPath("stacks", name)+"/promote"+params{"full": optional(full)}.encode(), struct{}{})
}

// AbortStack aborts the canary and blue-green updates of a stack. If the result has the phase Deploying, that deploy fails next.
func (c *Client) AbortStack(ctx context.Context, name string) (stackspec.Stack, error) {
	return post[stackspec.Stack](ctx, c, objectPath("stacks", name)+"/abort", struct{}{})
}

// StopStack begins to stop the tasks and schedules of a stack. Its phase is Stopping until they have ended.
func (c *Client) StopStack(ctx context.Context, name string) (stackspec.Stack, error) {
	return post[stackspec.Stack](ctx, c, objectPath("stacks", name)+"/stop", struct{}{})
}

// StartStack begins to start a stopped stack.
func (c *Client) StartStack(ctx context.Context, name string) (stackspec.Stack, error) {
	return post[stackspec.Stack](ctx, c, objectPath("stacks", name)+"/start", struct{}{})
}

// StackVolumes lists the claims and plain volumes that a stack defines. Claims are listed after its removal too.
func (c *Client) StackVolumes(ctx context.Context, name string) ([]stackspec.Volume, error) {
	return get[[]stackspec.Volume](ctx, c, objectPath("stacks", name)+"/volumes")
}

// RemoveStackWithVolumes is RemoveStack, and moves its StackVolumes to the trash. Call that first:
// a manager that does not know it ignores the volumes here.
func (c *Client) RemoveStackWithVolumes(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, objectPath("stacks", name)+params{"volumes": optional(true)}.encode(), nil, nil, nil)
}

// RemoveStack starts removing a stack.
func (c *Client) RemoveStack(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, objectPath("stacks", name), nil, nil, nil)
}

// StackRevisions returns the history of a stack, newest first.
func (c *Client) StackRevisions(ctx context.Context, name string) ([]stackspec.Revision, error) {
	return get[[]stackspec.Revision](ctx, c, objectPath("stacks", name)+"/revisions")
}

// RollbackStackOptions are the options of [Client.RollbackStack].
type RollbackStackOptions struct {
	To        uint64 // revision to restore; 0 means the previous one
	Plan      bool   // only return what would change
	RerunJobs bool   // run the jobs that had completed
	WithData  bool   // restore the snapshots of its data too
	Message   string // for the history
}

// RollbackStack restores an earlier revision of a stack.
func (c *Client) RollbackStack(ctx context.Context, name string, o RollbackStackOptions) (stackspec.Plan, error) {
	query := params{
		"to": optional(o.To), "plan": optional(o.Plan), "rerun-jobs": optional(o.RerunJobs), "with-data": optional(o.WithData), "message": o.Message,
	}
	return post[stackspec.Plan](ctx, c, objectPath("stacks", name)+"/rollback"+query.encode(), struct{}{})
}

// StackInputs returns what a stack was last deployed from, with the values of its variables. The stack need not exist.
func (c *Client) StackInputs(ctx context.Context, name string) (stackspec.StoredInputs, error) {
	return get[stackspec.StoredInputs](ctx, c, objectPath("stacks", name)+"/inputs")
}

// StackVariables returns the variables of a stack without their values.
func (c *Client) StackVariables(ctx context.Context, name string) ([]stackspec.Variable, error) {
	return get[[]stackspec.Variable](ctx, c, objectPath("stacks", name)+"/variables")
}

// CloneStack begins to make a stack a copy of r.Source, or only plans that if r.Plan is set.
func (c *Client) CloneStack(ctx context.Context, name string, r stackspec.CloneRequest) (stackspec.Plan, error) {
	return post[stackspec.Plan](ctx, c, objectPath("stacks", name)+"/clone", r)
}

// OpenClone lets the tasks of a clone connect to the outside. With isPlan, it only returns what would change.
func (c *Client) OpenClone(ctx context.Context, name string, isPlan bool) (stackspec.OpenResult, error) {
	return post[stackspec.OpenResult](ctx, c, objectPath("stacks", name)+"/open"+params{"plan": optional(isPlan)}.encode(), struct{}{})
}

// ListRehearsals returns those of a stack, newest first.
func (c *Client) ListRehearsals(ctx context.Context, stack string) ([]stackspec.Rehearsal, error) {
	return get[[]stackspec.Rehearsal](ctx, c, objectPath("stacks", stack)+"/rehearsals")
}

// CancelRehearsal ends a rehearsal without its deploy.
func (c *Client) CancelRehearsal(ctx context.Context, stack, id string) error {
	return c.call(ctx, http.MethodDelete, objectPath("stacks", stack)+"/rehearsals/"+url.PathEscape(id), nil, nil, nil)
}
