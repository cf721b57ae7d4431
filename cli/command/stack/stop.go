package stack

import (
	"context"
	"fmt"
	"slices"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/progress"
)

func stackStop(s *command.Shell) *command.Command {
	stop := func(api *client.Client, ctx context.Context, name string) (stackspec.Stack, error) {
		running, _ := api.InspectStack(ctx, name) // the stop fails too
		s.Warn(running.UsedBy)
		return api.StopStack(ctx, name)
	}
	c := transitionCommand(s, stop, stopOutcome)
	c.Name = "stop"
	c.Short = "Stop the tasks and schedules of a stack or release"
	c.Long = "Stops dependent services first. Replica counts, volumes and addresses are kept, and the missing tasks are no problem.\n" +
		"Routes respond with 503. 'shoal stack start' or 'shoal stack deploy' starts the stack again."
	return c
}

func stackStart(s *command.Shell) *command.Command {
	c := transitionCommand(s, (*client.Client).StartStack, startOutcome)
	c.Name = "start"
	c.Short = "Start a stopped stack or release"
	c.Long = "Waits until all services have converged. Completed jobs do not run again, and missed scheduled runs are skipped."
	return c
}

type transitionRequest func(*client.Client, context.Context, string) (stackspec.Stack, error)

// transitionCommand sends a request for a stack, and waits for its outcome.
func transitionCommand(s *command.Shell, send transitionRequest, outcome func(stackspec.Stack) progress.Outcome) *command.Command {
	var w progress.WaitFlags
	f := &command.Flags{}
	w.Add(f)
	run := func(ctx context.Context, api *client.Client, args []string) error {
		name := args[0]
		if _, err := send(api, ctx, name); err != nil || w.Detach {
			return err
		}
		look := func(ctx context.Context) (progress.Outcome, error) {
			stack, err := api.InspectStack(ctx, name)
			return outcome(stack), err
		}
		left := progress.Abandoned(ctx, fmt.Errorf("stack %s continues in background; see 'shoal stack ps %[1]s'", name))
		return progress.Watch(ctx, w.Timeout, progress.Display(s, w.Quiet), look, left)
	}
	return &command.Command{Operands: "[OPTIONS] STACK", Flags: f, Min: 1, Max: 1, Completes: "stack", Run: onStack(s, run)}
}

func stopOutcome(stack stackspec.Stack) progress.Outcome {
	o := progress.Outcome{Done: stack.Phase == stackspec.Stopped}
	o.Frame.Header = fmt.Sprintf("stack %s: %s", stack.Name, stack.Phase)
	if !stack.Phase.IsStopped() {
		o.Err = fmt.Errorf("stack %s was started, deployed or removed before it had stopped", stack.Name)
	}
	return o
}

func startOutcome(stack stackspec.Stack) progress.Outcome {
	o := progress.Outcome{Frame: stackFrame(stackSight{stack: stack}), Done: unconverged(stack) == nil}
	stack.Services = slices.DeleteFunc(stack.Services, func(p stackspec.Progress) bool { return !p.Failed })
	o.Err = unconverged(stack)
	if stack.Phase.IsStopped() {
		o.Err = fmt.Errorf("stack %s was stopped again", stack.Name)
	}
	return o
}
