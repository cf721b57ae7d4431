package stack

import (
	"context"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/container"
)

func stackLogs(s *command.Shell) *command.Command {
	var l container.LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] STACK", Short: "Show the logs of all services of a stack",
		Long:  "Lines are sorted by time. With --follow, new ones are printed as they arrive.",
		Flags: l.Flags(), Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			q, err := l.Query()
			if err != nil {
				return err
			}
			q.Stack = args[0]
			return l.Print(ctx, s, api, q)
		}),
	}
}
