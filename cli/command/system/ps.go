package system

import (
	"context"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/project"
	"shoal/core/converge"
)

// PsCommand returns `shoal ps`.
func PsCommand(s *command.Shell) *command.Command {
	var all bool
	l, f := command.NewTaskList("desired-state", "id", "label", "name", "node", "service")
	f.Toggle(&all, "all,a", "Include tasks that have ended")
	return &command.Command{
		Name: "ps", Operands: "[OPTIONS] [STACK|SERVICE]", Short: "List the tasks of the cluster, a stack or a service",
		Flags: f, Max: 1, Completes: "stack",
		Run: project.Connected(s, func(ctx context.Context, apiClient *client.Client, args []string) error {
			filter := l.Filter.Value()
			err := command.ResolveSelf(ctx, apiClient, filter)
			if err == nil && len(args) > 0 {
				err = narrow(ctx, apiClient, filter, args[0])
			}
			if err != nil {
				return err
			}
			tasks, err := apiClient.ListTasks(ctx, swarm.TaskListOptions{Filters: filter})
			if err != nil {
				return err
			}
			if !all && !filter.Contains("desired-state") {
				tasks = slices.DeleteFunc(tasks, ended)
			}
			return s.PrintTasks(ctx, apiClient, tasks, l)
		}),
	}
}

func ended(t api.Task) bool {
	task := converge.TaskOf(t.Task)
	return task.State.Terminal() || !task.Wanted()
}

// narrow limits a filter to the stack with this name, or else to the service.
func narrow(ctx context.Context, apiClient *client.Client, filter filters.Args, name string) error {
	_, stackErr := apiClient.InspectStack(ctx, name)
	isOutOfScope := errdefs.IsPermissionDenied(stackErr) // a limited token gets this for the name of its service too
	if !errdefs.IsNotFound(stackErr) && !isOutOfScope {
		filter.Add("label", stackspec.Label+"="+name)
		return stackErr
	}
	found, _, err := apiClient.InspectService(ctx, name, swarm.ServiceInspectOptions{})
	if err != nil && isOutOfScope {
		return stackErr
	}
	if errdefs.IsNotFound(err) {
		return errdefs.ErrNotFound.WithMessage("no such stack or service: " + name + "; see 'shoal ls'")
	}
	filter.Add("service", found.ID)
	return err
}
