package container

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/core/converge"
	"shoal/internal/apierr"
)

// targetHelp describes what resolveTarget accepts.
const targetHelp = "Specify a task by name, ID or slot (web.1), or a service to use one of its running tasks."

// resolveTarget returns a running task of the service that ref names. Tasks and containers take
// precedence: any other reference is returned as it is.
func resolveTarget(ctx context.Context, apiClient *client.Client, ref string) (string, error) {
	if strings.Contains(ref, ".") { // names of services have none
		return ref, nil
	}
	c, err := apiClient.ContainerInspect(ctx, ref)
	if err == nil && c.Name == "/"+ref { // a name such as db can also be the start of an ID
		return ref, nil
	}
	named, _, err := apiClient.InspectService(ctx, ref, swarm.ServiceInspectOptions{})
	if isUnknown := c.ContainerJSONBase == nil && apierr.ReasonOf(err) == apierr.NoLeader; isUnknown {
		return "", err
	}
	if err != nil || !strings.EqualFold(named.Spec.Name, ref) {
		return ref, nil //nolint:nilerr // the request for the container reports what is wrong
	}
	tasks, err := apiClient.ListTasks(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("service", named.ID))})
	if err != nil {
		return "", err
	}
	sets, idle := command.TaskSets(ctx, apiClient, named), command.OldSet
	if named.Rollout.Pending() {
		idle = command.NewSet
	}
	tasks = slices.DeleteFunc(tasks, func(t api.Task) bool {
		// A task is starting until its health check passes.
		started := t.Status.State == swarm.TaskStateStarting && t.Status.ContainerStatus != nil && t.Status.ContainerStatus.PID != 0
		return !converge.ExtendedTaskOf(t).Wanted() || sets[t.ID] == idle || t.Status.State != swarm.TaskStateRunning && !started
	})
	if len(tasks) == 0 {
		return "", fmt.Errorf("service %s has no running task; see 'shoal why %[1]s', or start one with 'shoal run -it %[1]s sh'", ref)
	}
	return slices.MinFunc(tasks, func(a, b api.Task) int {
		x, y := converge.ExtendedTaskOf(a), converge.ExtendedTaskOf(b)
		return cmp.Or(cmp.Compare(y.State, x.State), cmp.Compare(x.NotReady, y.NotReady), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.ID, b.ID))
	}).ID, nil
}

// commandAfter returns the operands after the target, without the separator that kubectl requires.
func commandAfter(args []string) []string {
	if len(args) > 1 && args[1] == "--" {
		return args[2:]
	}
	return args[1:]
}
