package stack

import (
	"context"
	"errors"
	"fmt"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

func stackRemove(s *command.Shell) *command.Command {
	var (
		w      progress.WaitFlags
		dryRun bool
		f      = &command.Flags{}
	)
	f.Toggle(&w.Detach, "detach,d", "Exit immediately instead of waiting for the removal to finish")
	f.Toggle(&dryRun, "dry-run", "List what would be removed without changing anything")
	f.Toggle(&w.Quiet, "quiet,q", "Suppress progress output")
	f.Add(&command.Span{P: &w.Timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the removal continues").Def("0 = no timeout")
	return &command.Command{
		Name: "rm", Aliases: []string{"remove", "down"}, Operands: "[OPTIONS] STACK [STACK...]", Short: "Remove one or more stacks",
		Long:  "Waits until the stack's tasks have stopped and its networks, secrets and configs are removed. Volumes are kept.",
		Flags: f, Min: 1, Max: -1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			var errs []error
			for _, name := range args {
				err := checkStack(name)
				if err == nil {
					err = removeStack(ctx, s, api, w, name, dryRun)
				}
				if exit, ok := errors.AsType[*command.ExitError](err); ok {
					return exit // a timeout or Ctrl-C is for all
				}
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		}),
	}
}

func removeStack(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, dryRun bool) error {
	verb := "Would remove"
	had, err := api.InspectStack(ctx, name)
	if err == nil && !dryRun {
		verb = "Removing"
		err = api.RemoveStack(ctx, name)
	}
	if errdefs.IsNotFound(err) {
		fmt.Fprintln(s.Err, "Nothing found in stack:", name)
		return nil
	}
	if err != nil {
		return err
	}
	warnOfRelease(ctx, s, api, name)
	for _, p := range had.Services {
		fmt.Fprintln(s.Out, verb, "service", p.Name)
	}
	for _, kind := range []struct {
		name string
		of   []string
	}{{"secret", had.Secrets}, {"config", had.Configs}, {"network", had.Networks}} {
		for _, object := range kind.of {
			fmt.Fprintln(s.Out, verb, kind.name, object)
		}
	}
	if w.Detach || dryRun {
		return nil
	}
	return awaitRemoval(ctx, s, api, w, name)
}

// awaitRemoval ends when nobody knows the stack any more.
func awaitRemoval(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string) error {
	err := progress.Watch(ctx, w.Timeout, progress.Display(s, w.Quiet), func(ctx context.Context) (progress.Outcome, error) {
		now, err := api.InspectStack(ctx, name)
		if err != nil {
			return progress.Outcome{}, err
		}
		f := format.Frame{Header: fmt.Sprintf("stack %s: %d services, %d networks left", name, len(now.Services), len(now.Networks)), Footer: now.Message}
		if now.Phase != stackspec.Removing {
			return progress.Outcome{Frame: f, Err: fmt.Errorf("stack %s was redeployed during removal", name)}, nil
		}
		return progress.Outcome{Frame: f}, nil
	}, func(last format.Frame) error {
		if ctx.Err() == nil {
			return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("%s after --wait-timeout %s; the removal continues in background", last.Header, w.Timeout)}
		}
		fmt.Fprintln(s.Err, "The removal continues in background.")
		return &command.ExitError{Code: command.CodeInterrupted}
	})
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

func warnOfRelease(ctx context.Context, s *command.Shell, api *client.Client, name string) {
	release, _ := api.InspectRelease(ctx, name) // most stacks have none
	if _, deployed := release.Deployed(); deployed {
		s.Warn([]string{fmt.Sprintf("stack %s belongs to a release, which stays installed: remove it with 'shoal app uninstall %[1]s'", name)})
	}
}
