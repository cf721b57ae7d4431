package stack

import (
	"context"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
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
	Rehearsed *stackspec.Rehearsal `json:",omitempty"`

	mayHavePorts bool // they are checked even if nothing is shown
}

// finish waits for the accepted plan of r, and reports the result.
func finish(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, r *result, began time.Time) (err error) {
	plan := r.Plan
	r.Endpoints = []endpoint{}
	s.Report(r)
	defer func() {
		if err != nil {
			r.Error = err.Error()
		}
	}()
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
		err = progress.AwaitResizes(ctx, s, api, plan, w.Timeout)
	}
	if err != nil {
		return err
	}
	r.Converged = !w.Detach
	if w.Detach {
		return nil
	}
	routed, warnings := progress.CheckServed(ctx, api, name)
	s.Warn(warnings)
	isShown := s.Structured() || !w.Quiet && plan.Changed
	if !isShown && !r.mayHavePorts {
		return nil
	}
	found, err := endpoints(ctx, api, name)
	if err != nil {
		return fmt.Errorf(`the services have converged, but their published ports could not be checked: %w; see "shoal status %s"`, err, name)
	}
	r.Endpoints = append(r.Endpoints, found...)
	if err := checkConflicts(found); err != nil {
		return err
	}
	if isShown {
		printEndpoints(ctx, s, api, name, found)
	}
	if isShown && !s.Structured() {
		printRoutes(ctx, s, api, routed)
	}
	return nil
}
