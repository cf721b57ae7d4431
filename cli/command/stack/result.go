package stack

import (
	"context"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/internal/resize"
	"shoal/cli/internal/served"
	"shoal/cli/progress"
)

// maxLines limits the ports, and the routes, that a deploy prints.
const maxLines = 20

// result is the document of a deploy or a rollback.
type result struct {
	stackspec.Plan
	Converged bool   // false with --detach
	Error     string `json:",omitempty"`
	Endpoints []endpoint
}

// finish waits for an accepted plan, and reports the result.
func finish(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, plan stackspec.Plan, began time.Time) error {
	r := &result{Plan: plan, Endpoints: []endpoint{}}
	s.Report(r)
	var err error
	if plan.Changed {
		format.WriteDone(s.Out, plan)
		if !w.Quiet {
			printRestarts(s.Err, plan)
		}
		err = waitStack(ctx, s, api, w, name, plan.Revision, began)
	} else {
		err = unchanged(ctx, s, api, w, name)
	}
	if err == nil && !w.Detach {
		err = resize.AwaitPlan(ctx, s, api, plan, w.Timeout)
	}
	if err != nil {
		r.Error = err.Error()
		return err
	}
	r.Converged = !w.Detach
	if w.Detach {
		return nil
	}
	routed, warnings := served.Check(ctx, api, name)
	s.Warn(warnings)
	if !s.Structured() && (w.Quiet || !plan.Changed) {
		return nil
	}
	found, err := endpoints(ctx, api, name)
	if err != nil {
		fmt.Fprintf(s.Err, "cannot list the published ports: %v\n", err)
	}
	r.Endpoints = append(r.Endpoints, found...)
	printEndpoints(ctx, s, api, name, found)
	if err == nil && !s.Structured() {
		printRoutes(ctx, s, api, routed)
	}
	return nil
}
