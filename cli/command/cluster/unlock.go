package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
)

// UnlockCommand returns `shoal unlock`.
func UnlockCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "unlock", OnNode: true, Short: "Unlock this manager after a restart",
		Long: "Prompts for the unlock key, or reads it from standard input. Get the key with 'shoal unlock-key' on an unlocked manager.\n" +
			"For unattended restarts, use 'shoal daemon --unlock-key-file'.",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			key, err := askKey(ctx, s)
			if err != nil {
				return err
			}
			err = api.SwarmUnlock(ctx, swarm.UnlockRequest{UnlockKey: key})
			if errdefs.IsConflict(err) {
				fmt.Fprintln(s.Out, "This node is not locked.")
				return nil
			}
			if err == nil {
				fmt.Fprintln(s.Out, "Unlocked.")
			}
			return err
		}),
	}
}

// askKey reads a line that is not shown on the terminal.
func askKey(ctx context.Context, s *command.Shell) (string, error) {
	line, err := s.ReadSecret(ctx, "Unlock key: ")
	if err == nil && strings.TrimSpace(line) == "" {
		err = errors.New("no unlock key was given")
	}
	return strings.TrimSpace(line), err
}

// UnlockKeyCommand returns `shoal unlock-key`.
func UnlockKeyCommand(s *command.Shell) *command.Command {
	var (
		quiet, rotate bool
		f             = &command.Flags{}
	)
	f.Toggle(&quiet, "quiet,q", "Only display the key")
	f.Toggle(&rotate, "rotate", "Rotate the key; offline managers need the old key for their next unlock")
	return &command.Command{
		Name: "unlock-key", Operands: "[OPTIONS]", Short: "Display or rotate the unlock key",
		Long:  "Enable autolock with 'shoal update --autolock'.",
		Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if rotate {
				err := command.Reread(func() error {
					cluster, err := api.SwarmInspect(ctx)
					if err != nil {
						return err
					}
					return api.SwarmUpdate(ctx, cluster.Version, cluster.Spec, swarm.UpdateFlags{RotateManagerUnlockKey: true})
				})
				if err != nil {
					return err
				}
			}
			return printUnlockKey(ctx, s, api, quiet)
		}),
	}
}

func printUnlockKey(ctx context.Context, s *command.Shell, api *client.Client, quiet bool) error {
	answer, err := api.SwarmGetUnlockKey(ctx)
	switch {
	case err != nil:
		return err
	case answer.UnlockKey == "":
		return errors.New("autolock is disabled: enable it with 'shoal update --autolock'")
	case quiet:
		fmt.Fprintln(s.Out, answer.UnlockKey)
		return nil
	}
	fmt.Fprintf(s.Out, "To unlock a manager after it restarts, run 'shoal unlock' and provide this key:\n\n"+
		"    %s\n\n"+
		"Store the key outside the cluster. Without it, a restarted manager cannot be unlocked.\n", answer.UnlockKey)
	return nil
}
