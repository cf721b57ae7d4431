package service

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/figures"
	"shoal/cli/format"
)

func serviceTop(s *command.Shell) *command.Command {
	var (
		template string
		since    time.Time
		f        = &command.Flags{}
	)
	figures.AddSince(f, &since, "Show means and peaks since a timestamp or a duration such as 1h or 7d")
	f.AddFormat(&template)
	return &command.Command{
		Name: "top", Operands: "[OPTIONS] [SERVICE...]", Short: "Show the CPU and memory usage of services, and suggest reservations",
		Long: "Shows the mean usage per task. Percentages refer to the reservation. Naming services also lists their tasks.\n" +
			"A suggestion is the last week's 90th percentile of CPU and peak of memory, plus 15%.\n" +
			"For services with routes, a second table shows the requests of the last 10 seconds by revision.",
		Flags: f, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if !since.IsZero() {
				return runServiceTopSince(ctx, s, api, template, usage.Query{Services: args, Since: since})
			}
			return runServiceTop(ctx, s, api, template, args)
		}),
	}
}

func runServiceTop(ctx context.Context, s *command.Shell, apiClient *client.Client, template string, refs []string) error {
	services, err := apiClient.ServiceUsage(ctx, refs...)
	if err != nil {
		return err
	}
	s.Report(services)
	var commands []string
	named := map[string]bool{}
	for _, service := range services {
		for _, n := range service.Missing {
			if !named[n.ID] {
				named[n.ID] = true
				fmt.Fprintf(s.Err, "no usage from %s: %s\n", n.Name, n.Error)
			}
		}
		if c := format.ReservationCommand(service); c != "" {
			commands = append(commands, c)
		}
	}
	if err := format.WriteServiceTop(s.Out, template, services, len(refs) > 0); err != nil {
		return err
	}
	if template == "" && len(commands) > 0 {
		fmt.Fprintf(s.Err, "\nTo apply the suggestions, which replaces the tasks (in a stack, set deploy.resources.reservations):\n  %s\n", strings.Join(commands, "\n  "))
	}
	return nil
}

func runServiceTopSince(ctx context.Context, s *command.Shell, api *client.Client, template string, q usage.Query) error {
	all, err := figures.Fetch(ctx, s, api, q)
	if err != nil {
		return err
	}
	s.Report(all.Services)
	return figures.WriteServices(s.Out, template, all.Services)
}
