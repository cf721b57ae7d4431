package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"shoal/cli/command"
	"shoal/cli/workflow/gitsync"
)

func watch(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "watch", Hidden: true, Operands: "STACK", Short: "Run the task of a source", Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			t, err := gitsync.FromEnvironment(args[0], s.Version, s.Out)
			if err != nil {
				return err
			}
			return gitsync.Watch(ctx, t, func(ctx context.Context, round gitsync.Round) *exec.Cmd {
				process := exec.CommandContext(ctx, os.Args[0], "git", "poll", fmt.Sprint("--retry=", round.Retries), t.Stack)
				process.Stdout = s.Out
				process.Stderr = s.Err
				return process
			})
		},
	}
}

func poll(s *command.Shell, run gitsync.RunCommand) *command.Command {
	var round gitsync.Round
	f := &command.Flags{}
	f.Toggle(&round.Retries, "retry", "Try a commit again that was refused")
	return &command.Command{
		Name: "poll", Hidden: true, Operands: "[OPTIONS] STACK", Short: "Poll the repository of a source once, in its task", Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			t, err := gitsync.FromEnvironment(args[0], s.Version, s.Out)
			if err != nil {
				return err
			}
			if err := gitsync.Poll(ctx, t, round, gitsync.Commands{Run: run, RegistryAuth: s.RegistryAuth}); err != nil {
				return &command.ExitError{Code: gitsync.CodeDeferred, Err: errors.New(err.Error())} // without the advice for a user's connection
			}
			return nil
		},
	}
}
