package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"github.com/moby/term"
)

func (s *shell) unlockCommand() *command {
	return &command{
		name: "unlock", short: "Unlock this manager after a restart",
		long: "Prompts for the unlock key, or reads it from standard input. Get the key with 'shoal unlock-key' on an unlocked manager.\n" +
			"For unattended restarts, use 'shoal daemon --unlock-key-file'.",
		run: func(ctx context.Context, _ []string) error {
			api, err := s.connect()
			if err != nil {
				return err
			}
			key, err := s.askKey()
			if err != nil {
				return err
			}
			err = api.SwarmUnlock(ctx, swarm.UnlockRequest{UnlockKey: key})
			if errdefs.IsConflict(err) {
				fmt.Fprintln(s.out, "This node is not locked.")
				return nil
			}
			if err == nil {
				fmt.Fprintln(s.out, "Unlocked.")
			}
			return err
		},
	}
}

// askKey reads a line that is not shown on the terminal.
func (s *shell) askKey() (string, error) {
	if t := s.terminal(); t.is {
		before, err := term.SaveState(t.in)
		if err != nil {
			return "", err
		}
		if err := term.DisableEcho(t.in, before); err != nil {
			return "", err
		}
		defer func() {
			_ = term.RestoreTerminal(t.in, before) // there is no other way back
			fmt.Fprintln(s.err)
		}()
		fmt.Fprint(s.err, "Unlock key: ")
	}
	line, err := bufio.NewReader(s.in).ReadString('\n')
	if key := strings.TrimSpace(line); key != "" {
		return key, nil
	}
	return "", fmt.Errorf("no unlock key was given (%w)", err)
}

func (s *shell) unlockKeyCommand() *command {
	var (
		quiet, rotate bool
		f             = &flags{}
	)
	f.toggle(&quiet, "quiet,q", "Only display the key")
	f.toggle(&rotate, "rotate", "Rotate the key; offline managers need the old key for their next unlock")
	return &command{
		name: "unlock-key", operands: "[OPTIONS]", short: "Display or rotate the unlock key",
		long:  "Enable autolock with 'shoal update --autolock'.",
		flags: f,
		run: func(ctx context.Context, _ []string) error {
			api, err := s.connect()
			if err != nil {
				return err
			}
			if rotate {
				err := reread(func() error {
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
			return s.printUnlockKey(ctx, api, quiet)
		},
	}
}

func (s *shell) printUnlockKey(ctx context.Context, api *client.Client, quiet bool) error {
	answer, err := api.SwarmGetUnlockKey(ctx)
	switch {
	case err != nil:
		return err
	case answer.UnlockKey == "":
		return errors.New("autolock is disabled: enable it with 'shoal update --autolock'")
	case quiet:
		fmt.Fprintln(s.out, answer.UnlockKey)
		return nil
	}
	fmt.Fprintf(s.out, "To unlock a manager after it restarts, run 'shoal unlock' and provide this key:\n\n"+
		"    %s\n\n"+
		"Store the key outside the cluster. Without it, a restarted manager cannot be unlocked.\n", answer.UnlockKey)
	return nil
}
