package stack

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/progress"
	"shoal/core/converge"
)

func stackRestart(s *command.Shell) *command.Command {
	w, f := progress.WaitFlags{}, &command.Flags{}
	w.Add(f)
	return &command.Command{
		Name: "restart", Operands: "[OPTIONS] STACK", Short: "Replace the tasks of a stack's services",
		Long:  "Follows each service's update settings. Jobs, and services that have completed, do not run again." + service.ExitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			names, err := longRunning(ctx, api, args[0])
			if err != nil {
				return err
			}
			return service.Restart(ctx, s, api, w, names)
		}),
	}
}

// longRunning returns the services of a stack that are meant to have running tasks.
func longRunning(ctx context.Context, api *client.Client, name string) (names []string, err error) {
	stack, err := api.InspectStack(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, p := range stack.Services {
		s, _, err := api.InspectService(ctx, p.ID, swarm.ServiceInspectOptions{})
		if err != nil {
			return nil, err
		}
		if !converge.IsJob(&s.Spec.ServiceSpec) && (p.Running > 0 || !p.Converged) {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("stack %s has no running service; see 'shoal stack services %[1]s'", name)
	}
	return names, nil
}
