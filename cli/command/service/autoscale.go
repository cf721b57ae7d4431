package service

import (
	"context"
	"errors"
	"fmt"

	"shoal/api/autoscale"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// AutoscaleCommand returns `shoal autoscale`.
func AutoscaleCommand(s *command.Shell) *command.Command {
	remove := forEach(s, "rm", "Remove the policy of one or more services",
		"The service keeps its current replicas. A sleeping service starts one.", (*client.Client).RemoveAutoscaler)
	remove.Aliases = []string{"remove"}
	return &command.Command{
		Name: "autoscale", Short: "Manage autoscaling policies",
		Commands: []*command.Command{
			history(s), list(s),
			forEach(s, "pause", "Stop scaling one or more services",
				"The service keeps its policy and its current replicas. A sleeping service still wakes on a connection.", (*client.Client).PauseAutoscaler),
			forEach(s, "resume", "Resume scaling one or more services",
				"Also ends the effects of scaling by hand, including a scale to 0.", (*client.Client).ResumeAutoscaler),
			remove, setAutoscale(s),
		},
	}
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("service names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS] [SERVICE...]", Short: "List autoscaled services with their signals and status",
		Long:  "Each signal is shown as current value/target.",
		Flags: f, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			statuses, err := statuses(ctx, api, args)
			if len(statuses) == 0 && err != nil {
				return err
			}
			s.Report(statuses)
			return errors.Join(err, format.WriteAutoscalers(s.Out, l.Format, l.Quiet, statuses))
		}),
	}
}

func statuses(ctx context.Context, api *client.Client, services []string) (found []autoscale.Status, err error) {
	if len(services) == 0 {
		return api.ListAutoscalers(ctx)
	}
	for _, service := range services {
		if status, failed := api.InspectAutoscaler(ctx, service); failed != nil {
			err = errors.Join(err, failed)
		} else {
			found = append(found, status)
		}
	}
	return found, err
}

func setAutoscale(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "set", Operands: "SERVICE POLICY", Short: "Set the autoscaling policy of a service",
		Long: "POLICY is a comma-separated list of KEY=VALUE, such as cpu=70%,min=2,max=10. It replaces the whole policy, and no task.\n" +
			"In a stack, the next deployment restores what the compose file says.\n\n" +
			"Signals:  cpu, memory, connections, connection-rate, rps, inflight, p95, prometheus, http, schedule\n" +
			"Range:    min (0 lets the service sleep after idle), max\n" +
			"Behavior: up-window, down-window, tolerance, mode=advise and more; see docs/autoscaling.md",
		Min: 2, Max: 2, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			policy, err := autoscale.Parse(args[1])
			if err != nil {
				return fmt.Errorf("invalid autoscale policy: %w", err)
			}
			if err := api.SetAutoscaler(ctx, args[0], *policy); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, args[0])
			// The policy is set, so a status that cannot be read is no failure.
			status, _ := api.InspectAutoscaler(ctx, args[0])
			s.Warn(status.Warnings)
			if dormant(status.State) {
				s.Warn([]string{fmt.Sprintf("service %s is not being scaled (%s)", status.Service, format.AutoscalerStatus(status))})
			}
			return nil
		}),
	}
}

func dormant(state autoscale.State) bool {
	return state == autoscale.Paused || state == autoscale.Stopped || state == autoscale.Inactive
}

func history(s *command.Shell) *command.Command {
	var (
		template string
		f        = &command.Flags{}
	)
	f.AddFormat(&template)
	return &command.Command{
		Name: "history", Operands: "[OPTIONS] SERVICE", Short: "Show the scaling decisions of a service, newest first",
		Long:  "Each signal is shown as value/target. RECOMMENDED is the largest count that a signal proposed, before LIMIT applied.",
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			decisions, err := api.ScalingHistory(ctx, args[0])
			if err != nil {
				return err
			}
			s.Report(decisions)
			return format.WriteScalingHistory(s.Out, template, decisions)
		}),
	}
}

// forEach returns a command that applies one call to each service, and continues after errors.
func forEach(s *command.Shell, name, short, long string, call func(*client.Client, context.Context, string) error) *command.Command {
	return &command.Command{
		Name: name, Operands: "SERVICE [SERVICE...]", Short: short, Long: long, Min: 1, Max: -1, Completes: "service",
		Run: s.ForEach(call),
	}
}
