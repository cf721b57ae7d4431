package cli

import (
	"context"
	"fmt"
)

func (s *shell) recoverCommand() *command {
	return &command{
		name: "recover", short: "Recover from quorum loss, with this node as the only manager",
		long: "Use only when the managers needed for quorum are permanently lost.\n" +
			"Run it on the surviving manager with the highest last log index in 'shoal status'.\n" +
			"Containers keep running and workers reconnect automatically. All other managers become workers.\n" +
			"Same as 'shoal init --force-new-cluster'.",
		flags: &flags{}, max: 0,
		run: func(ctx context.Context, _ []string) error { return s.runRecover(ctx) },
	}
}

func (s *shell) runRecover(ctx context.Context) error {
	var id string
	if err := s.postJSON(ctx, "/shoal/v1/recover", struct{}{}, &id); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.out, "This node (%s) is the only manager of its cluster.\nTo add others, run 'shoal join-token manager' and follow the instructions, or promote workers with 'shoal node promote NODE'.\n", id)
	return err
}
