package service

import (
	"context"
	"errors"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// RebalanceCommand returns `shoal rebalance`.
func RebalanceCommand(s *command.Shell) *command.Command {
	var (
		all, dry bool
		f        = &command.Flags{}
	)
	f.Toggle(&all, "all,a", "Rebalance all services")
	f.Toggle(&dry, "dry-run", "Only show what would be moved")
	return &command.Command{
		Name: "rebalance", Reports: true, Operands: "[OPTIONS] [SERVICE...]", Short: "Redistribute tasks across nodes",
		Long: "Rebalances once, regardless of the services' rebalancing policy. Use it after nodes join or return.\n" +
			"Tasks move in the background, one per service at a time, and keep serving until their replacement is running.\n" +
			"Check progress with 'shoal service ps SERVICE' or 'shoal why SERVICE'.\n\n" +
			"Skips global services, jobs, tasks with local volumes or writable bind mounts, and updating or degraded services.",
		Flags: f, Min: 0, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			switch {
			case all && len(args) > 0:
				return errors.New("--all cannot be combined with service names")
			case !all && !dry && len(args) == 0:
				return errors.New("specify a service or --all")
			}
			return runRebalance(ctx, s, apiClient, args, dry)
		}),
	}
}

func runRebalance(ctx context.Context, s *command.Shell, apiClient *client.Client, refs []string, dry bool) error {
	found, err := apiClient.PreviewRebalance(ctx, refs...)
	if err != nil {
		return err
	}
	if dry {
		s.Report(found)
		return format.WriteBalance(s.Out, found, len(refs) > 0)
	}
	var errs []error
	var begun []api.Balance
	for _, b := range found {
		if len(refs) == 0 && len(b.Moves) == 0 {
			continue // of all services, those that need it
		}
		answer, err := apiClient.RebalanceService(ctx, b.ServiceID)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		begun = append(begun, answer)
	}
	s.Report(begun)
	return errors.Join(append(errs, format.WriteBalance(s.Out, begun, len(refs) > 0))...)
}
