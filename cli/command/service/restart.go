package service

import (
	"context"
	"fmt"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/progress"
)

func serviceRestart(s *command.Shell) *command.Command {
	w, f := progress.WaitFlags{}, &command.Flags{}
	w.Add(f)
	return &command.Command{
		Name: "restart", Operands: "[OPTIONS] SERVICE [SERVICE...]", Short: "Replace the tasks of one or more services",
		Long:  "Follows the update settings, like 'shoal service update --force'. A job runs again." + ExitCodes,
		Flags: f, Min: 1, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return Restart(ctx, s, api, w, args)
		}),
	}
}

// Restart restarts services together and waits for them. It continues after errors.
func Restart(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, refs []string) error {
	var restarted []string
	var errs []error
	for _, ref := range refs {
		if err := api.RestartService(ctx, ref); err != nil {
			errs = append(errs, err)
			continue
		}
		fmt.Fprintln(s.Out, ref)
		restarted = append(restarted, ref)
	}
	return progress.WaitAll(ctx, s, api, w, restarted, errs...)
}
