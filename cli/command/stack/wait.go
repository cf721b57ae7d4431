package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

// unchanged answers a deploy that changes nothing: what an earlier one began may
// still be under way.
func unchanged(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string) error {
	fmt.Fprintf(s.Out, "stack %s: no changes\n", name)
	if w.Detach {
		return nil
	}
	now, err := api.InspectStack(ctx, name)
	if end := time.Now().Add(scalingPatience); err == nil && scaling(now) {
		err = progress.Until(ctx, func(ctx context.Context) (_ bool, err error) {
			now, err = api.InspectStack(ctx, name)
			return !scaling(now) || time.Now().After(end), err
		})
	}
	if err != nil {
		return err
	}
	if now.Phase != stackspec.Deploying && now.Phase != stackspec.RollingBack {
		progress.WarnOfStack(ctx, s, api, name)
		return unconverged(now)
	}
	return waitStack(ctx, s, api, w, name, now.Revision, time.Now())
}

// scalingPatience is how long a deploy without changes waits for tasks that are starting.
const scalingPatience = 15 * time.Second

// scaling reports whether a deployed stack has services that have not converged, and
// none that has failed. They may just have been scaled or woken.
func scaling(s stackspec.Stack) bool {
	failed := slices.ContainsFunc(s.Services, func(p stackspec.Progress) bool { return p.Failed })
	return s.Phase == stackspec.Deployed && !failed && unconverged(s) != nil
}

// unconverged is an error if a service of the stack is not as it should be.
func unconverged(now stackspec.Stack) error {
	for _, p := range now.Services {
		if !p.Converged {
			return fmt.Errorf("service %s has not converged%s; see 'shoal why %s'", p.Name, because(p.Message), p.Name)
		}
	}
	return nil
}

func because(message string) string {
	if message == "" {
		return ""
	}
	return ": " + message
}

// waitStack follows a deploy until it has come to its end.
func waitStack(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, revision uint64, began time.Time) error {
	if w.Detach {
		return nil
	}
	p := stackProgress{name: name, revision: revision, timeout: w.Timeout, began: began, asked: w.Rollback, passwords: map[string]string{}}
	display := progress.Display(s, w.Quiet)
	prompt := progress.NewPrompt(s, display, "stack", name)
	_, p.brief = display.(*format.Lines)
	var last stackspec.Stack
	err := progress.Watch(ctx, 0, display, func(ctx context.Context) (progress.Outcome, error) {
		got, err := lookAtStack(ctx, api, name)
		if err != nil {
			return progress.Outcome{}, err
		}
		if p.printLogs(s.Err, got) {
			format.KeepOutput(display)
		}
		last = got.stack
		prompt.Update(got.stack.Services...)
		return p.step(got, time.Now()), nil
	}, func(format.Frame) error {
		fmt.Fprintf(s.Err, "The deploy continues in background.\n"+
			"Use `shoal stack ps %[1]s` to check progress, `shoal stack ls` to see the result, `shoal stack rollback %[1]s` to roll back.\n", name)
		return &command.ExitError{Code: command.CodeInterrupted}
	})
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("stack %s no longer exists%s", name, because(cmp.Or(p.message, "it was removed by another client")))
	}
	if err == nil {
		progress.WarnOfStack(ctx, s, api, name)
	}
	// The managers' verdict stands, although a task may have stopped or become unready since.
	last.Services = slices.DeleteFunc(last.Services, func(p stackspec.Progress) bool { return p.DownBefore })
	changed := unconverged(last)
	if err == nil && changed != nil {
		s.Warn([]string{fmt.Sprintf("stack %s had converged, but has changed since: %v", name, changed)})
	}
	return err
}
