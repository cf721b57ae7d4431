package command

import (
	"context"
	"errors"
	"fmt"

	"shoal/api/client"
)

// Connected returns a Command.Run that connects to the daemon first.
func (s *Shell) Connected(run func(ctx context.Context, api *client.Client, args []string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		api, err := s.Connect()
		if err != nil {
			return err
		}
		return run(ctx, api, args)
	}
}

// Each returns a Command.Run that calls do for each operand, prints those that
// succeed, and continues after errors.
func (s *Shell) Each(do func(ctx context.Context, api *client.Client, arg string) error) func(context.Context, []string) error {
	return s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
		errs := make([]error, len(args))
		for i, arg := range args {
			errs[i] = do(ctx, api, arg)
			if errs[i] == nil {
				fmt.Fprintln(s.Out, arg)
			}
		}
		return errors.Join(errs...)
	})
}

// ForEach is Each for a method of the client.
func (s *Shell) ForEach(do func(*client.Client, context.Context, string) error) func(context.Context, []string) error {
	return s.Each(func(ctx context.Context, api *client.Client, arg string) error { return do(api, ctx, arg) })
}
