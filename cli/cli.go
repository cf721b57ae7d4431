// Package cli is shoal's command line: it turns flags into a configuration or
// an API call and prints the answer. It decides nothing that the server should
// decide, and refuses what it can see to be wrong before it sends anything.
//
// This package assembles the command tree from the packages below cli/command.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/cluster"
	"shoal/cli/connect/stdiomux"
	"shoal/cli/project"
	"shoal/cli/workflow/gitsync"
)

// Config is what a run of the command line needs. Zero values take the default
// named.
type Config struct {
	Args    []string  // after the program's name
	Stdin   io.Reader // os.Stdin
	Stdout  io.Writer // os.Stdout
	Stderr  io.Writer // os.Stderr
	Version string    // "dev"
	// Daemon runs a node until ctx ends; it is node.Run, or a fake. It is only
	// used on Linux.
	Daemon cluster.DaemonFunc
	// Getenv is os.Getenv.
	Getenv func(string) string
	// Dial opens the connections to the daemon, in tests.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// manCommand writes the man pages into a directory, for packaging.
const manCommand = "__man"

// Run executes one command line and returns the exit code of the process.
func Run(ctx context.Context, c Config) int {
	s := newShell(c)
	defer s.Close()
	err := execute(ctx, s, c.Args)
	if err == nil {
		return 0
	}
	err = withHabit(s.Root, c.Args, err)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = &command.ExitError{Code: command.CodeInterrupted}
	}
	var exit *command.ExitError
	if !errors.As(err, &exit) {
		exit = &command.ExitError{Code: 1, Err: err}
	}
	if client.IsConnectionFailed(err) {
		exit.Err = s.ConnectionError(err, cluster.NoDaemonHint)
	}
	if errors.Is(exit.Err, io.ErrUnexpectedEOF) {
		exit.Err = s.InterruptedError(ctx, exit.Err)
	}
	if exit.Err != nil {
		fmt.Fprintln(s.Err, withHint(strings.TrimRight(exit.Err.Error(), "\n")))
	}
	if exit.See != "" {
		fmt.Fprintf(s.Err, "See '%s'.\n", exit.See)
	}
	return exit.Code
}

func newShell(c Config) *command.Shell {
	s := &command.Shell{
		In: c.Stdin, Out: c.Stdout, Err: c.Stderr,
		Version: c.Version, Getenv: c.Getenv, Dial: c.Dial,
	}
	if s.In == nil {
		s.In = os.Stdin
	}
	if s.Out == nil {
		s.Out = os.Stdout
	}
	if s.Err == nil {
		s.Err = os.Stderr
	}
	if s.Version == "" {
		s.Version = "dev"
	}
	if s.Getenv == nil {
		s.Getenv = os.Getenv
	}
	s.DirectoryContext = func() string { return project.Here().Context }
	s.Root = tree(s, c.Daemon)
	return s
}

// nested returns a function that runs a further command with other credentials.
func nested(s *command.Shell) gitsync.RunCommand {
	return func(ctx context.Context, call gitsync.Invocation) ([]string, error) {
		getenv := func(name string) string {
			if name == "SHOAL_TOKEN" {
				return call.Config.Token
			}
			return s.Getenv(name)
		}
		inner := newShell(Config{Stdin: strings.NewReader(""), Stdout: call.Out, Stderr: s.Err, Version: s.Version, Getenv: getenv, Dial: s.Dial})
		defer inner.Close()
		inner.PullOnly = call.PullOnly
		inner.IsSource = true
		err := execute(ctx, inner, append([]string{"--host", call.Config.Host}, call.Args...))
		return inner.Warnings(), err
	}
}

// execute normalises the arguments and lets urfave/cli parse and dispatch them.
func execute(ctx context.Context, s *command.Shell, args []string) error {
	if len(args) > 0 && args[0] == completeCommand {
		return s.Complete(ctx, args[1:])
	}
	if len(args) == 2 && args[0] == manCommand {
		return command.WriteManPages(args[1], withHelp(s.Root), s.Version)
	}
	if len(args) == 2 && args[0] == stdiomux.Command {
		return stdiomux.Serve(ctx, s.In, s.Out, args[1])
	}
	line, err := command.Normalise(s.Root, args)
	if err != nil {
		return err
	}
	if line.Version() {
		fmt.Fprintf(s.Out, "shoal version %s\n", s.Version)
		return nil
	}
	if line.Help != nil {
		out := s.Out
		if !line.Asked { // a group without a command: nothing was done
			out = s.Err
		}
		if line.Help == s.Root && !line.All {
			fmt.Fprint(out, shortHelp)
			return nil
		}
		withHelp(s.Root)
		command.WriteHelp(out, line.Help)
		return nil
	}
	return s.App(line).RunContext(ctx, append([]string{s.Root.Name}, line.Args...))
}
