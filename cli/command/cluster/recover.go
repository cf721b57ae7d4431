package cluster

import (
	"context"
	"fmt"

	"shoal/cli/command"
)

// RecoverCommand returns `shoal recover`.
func RecoverCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "recover", Short: "Recover from quorum loss, with this node as the only manager",
		Long: "Use only when the managers needed for quorum are permanently lost.\n" +
			"Run it on the surviving manager with the highest last log index in 'shoal status'.\n" +
			"Containers keep running and workers reconnect automatically. All other managers become workers.\n" +
			"Same as 'shoal init --force-new-cluster'.",
		Flags: &command.Flags{}, Max: 0,
		Run: func(ctx context.Context, _ []string) error { return runRecover(ctx, s) },
	}
}

func runRecover(ctx context.Context, s *command.Shell) error {
	api, err := s.Connect()
	if err != nil {
		return err
	}
	id, err := api.Recover(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, "This node (%s) is the only manager of its cluster.\nTo add others, run 'shoal join-token manager' and follow the instructions, or promote workers with 'shoal node promote NODE'.\n", id)
	return err
}
