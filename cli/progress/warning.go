package progress

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/internal/text/plain"
)

// WarnOfStack prints what nodes have found wrong with the tasks of a stack that has converged.
func WarnOfStack(ctx context.Context, s *command.Shell, api *client.Client, stack string) {
	own := filters.NewArgs(filters.Arg("label", stackspec.Label+"="+stack))
	tasks, _ := api.ListTasks(ctx, swarm.TaskListOptions{Filters: own}) // the deploy has succeeded, and "shoal problems" has them too
	warnOfTasks(s, tasks)
}

func warnOfTasks(s *command.Shell, tasks []api.Task) {
	var warnings []string
	for _, t := range tasks {
		if t.Warning != "" && t.DesiredState == swarm.TaskStateRunning {
			warnings = append(warnings, "WARNING: "+plain.Line(t.Warning, 0))
		}
	}
	slices.Sort(warnings)
	s.Warn(slices.Compact(warnings))
}
