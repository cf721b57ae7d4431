package progress

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/core/converge"
	"shoal/core/taskstate"
)

// WaitForRoutes waits until the running tasks of a service accept connections on the ports of its routes.
// Unlike Wait, it ignores other tasks and the result of the last update.
func WaitForRoutes(ctx context.Context, s *command.Shell, api *client.Client, w WaitFlags, ref string) error {
	options := swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("service", ref), filters.Arg("desired-state", "running"))}
	look := func(ctx context.Context) (Outcome, error) {
		tasks, err := api.ListTasks(ctx, options)
		if err != nil {
			return Outcome{}, err
		}
		return routeOutcome(ref, tasks), nil
	}
	return Watch(ctx, w.Timeout, Display(s, w.Quiet), look, func(last format.Frame) error { return leaveBehind(ctx, s, w, ref, last) })
}

func routeOutcome(ref string, tasks []api.Task) Outcome {
	o := Outcome{Done: true}
	for _, listed := range tasks {
		t := converge.ExtendedTaskOf(listed)
		switch {
		case t.State != taskstate.Running:
		case t.Reason == taskstate.ReasonPortTimeout:
			return Outcome{Err: fmt.Errorf("service %s has the route, but does not serve it: %s", ref, t.Message)}
		case t.Reason == taskstate.ReasonPortClosed:
			o = Outcome{Frame: format.Frame{Header: t.Message}}
		}
	}
	return o
}
