package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/cli/format"
)

func (s *shell) stackRemove() *command {
	var (
		w waitFlags
		f = &flags{}
	)
	f.toggle(&w.detach, "detach,d", "Exit immediately instead of waiting for the removal to finish")
	f.toggle(&w.quiet, "quiet,q", "Suppress progress output")
	f.add(&span{p: &w.timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the removal continues").def("0 = no timeout")
	return &command{
		name: "rm", aliases: []string{"remove", "down"}, operands: "[OPTIONS] STACK [STACK...]", short: "Remove one or more stacks",
		long:  "Waits until the stack's tasks have stopped and its networks, secrets and configs are removed. Volumes are kept.",
		flags: f, min: 1, max: -1, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			var errs []error
			for _, name := range args {
				err := checkStack(name)
				if err == nil {
					err = s.removeStack(ctx, w, name)
				}
				if exit, ok := errors.AsType[*exitError](err); ok {
					return exit // a timeout or Ctrl-C is for all
				}
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		},
	}
}

func (s *shell) removeStack(ctx context.Context, w waitFlags, name string) error {
	var had stackspec.Stack
	err := s.getJSON(ctx, stackPath(name, ""), &had)
	if err == nil {
		err = s.callJSON(ctx, http.MethodDelete, stackPath(name, ""), nil, nil)
	}
	if errdefs.IsNotFound(err) {
		fmt.Fprintln(s.err, "Nothing found in stack:", name)
		return nil
	}
	if err != nil {
		return err
	}
	for _, p := range had.Services {
		fmt.Fprintln(s.out, "Removing service", p.Name)
	}
	for _, kind := range []struct {
		name string
		of   []string
	}{{"secret", had.Secrets}, {"config", had.Configs}, {"network", had.Networks}} {
		for _, object := range kind.of {
			fmt.Fprintln(s.out, "Removing", kind.name, object)
		}
	}
	if w.detach {
		return nil
	}
	return s.awaitRemoval(ctx, w, name)
}

// awaitRemoval ends when nobody knows the stack any more.
func (s *shell) awaitRemoval(ctx context.Context, w waitFlags, name string) error {
	err := watch(ctx, w.timeout, s.progress(w.quiet), func(ctx context.Context) (outcome, error) {
		var now stackspec.Stack
		if err := s.getJSON(ctx, stackPath(name, ""), &now); err != nil {
			return outcome{}, err
		}
		f := format.Frame{Header: fmt.Sprintf("stack %s: %d services, %d networks left", name, len(now.Services), len(now.Networks)), Footer: now.Message}
		if now.Phase != stackspec.Removing {
			return outcome{frame: f, err: fmt.Errorf("stack %s was redeployed during removal", name)}, nil
		}
		return outcome{frame: f}, nil
	}, func(last format.Frame) error {
		if ctx.Err() == nil {
			return &exitError{code: codeTimeout, err: fmt.Errorf("%s after --wait-timeout %s; the removal continues in background", last.Header, w.timeout)}
		}
		fmt.Fprintln(s.err, "The removal continues in background.")
		return &exitError{code: codeInterrupted}
	})
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}
