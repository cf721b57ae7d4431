package project

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/cli/command"
)

const maxSuggestions = 4

// AddSuggestions lets c and its subcommands suggest the full name of a service that was not found by its short one.
func AddSuggestions(s *command.Shell, c *command.Command) {
	for _, sub := range c.Commands {
		AddSuggestions(s, sub)
	}
	takesService := strings.Contains(c.Operands, "SERVICE") || strings.Contains(c.Operands, "JOB") || c.Path() == "shoal status"
	if !takesService {
		return
	}
	run := c.Run
	c.Run = func(ctx context.Context, args []string) error {
		err := run(ctx, args)
		if len(args) == 0 || !errdefs.IsNotFound(err) {
			return err
		}
		return withSuggestion(err, fullNames(ctx, s, args[0]))
	}
}

// fullNames returns an operand such as web, web.1 or web=3 with the name of each stack that has this service.
func fullNames(ctx context.Context, s *command.Shell, operand string) (names []string) {
	c, err := s.Connect()
	if err != nil {
		return nil
	}
	stacks, _ := c.ListStacks(ctx) // the error stands without a suggestion
	ref, _, _ := strings.Cut(operand, "=")
	for _, stack := range stacksWith(stacks, slotSuffix.ReplaceAllString(ref, "")) {
		names = append(names, stack.Name+"_"+operand)
	}
	return names
}

func withSuggestion(err error, names []string) error {
	if len(names) == 0 {
		return err
	}
	suggestion := "Did you mean '" + strings.Join(names[:min(len(names), maxSuggestions)], "' or '") + "'?"
	if exit, ok := errors.AsType[*command.ExitError](err); ok {
		return &command.ExitError{Code: exit.Code, Err: fmt.Errorf("%w\n%s", exit.Err, suggestion)}
	}
	return fmt.Errorf("%w\n%s", err, suggestion)
}
