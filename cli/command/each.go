package command

import (
	"context"
	"errors"
	"fmt"

	"shoal/api/client"
)

// ForEach returns a Command.Run that calls do for each operand, prints those that
// succeed, and continues after errors.
func (s *Shell) ForEach(do func(*client.Client, context.Context, string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		api, err := s.Connect()
		if err != nil {
			return err
		}
		errs := make([]error, len(args))
		for i, arg := range args {
			if errs[i] = do(api, ctx, arg); errs[i] == nil {
				fmt.Fprintln(s.Out, arg)
			}
		}
		return errors.Join(errs...)
	}
}
