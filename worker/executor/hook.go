package executor

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/sensitive"
	"shoal/worker/engine"
)

const (
	// engineGrace is the grace period of a container for which nobody names one:
	// Docker's.
	engineGrace = 10 * time.Second
	// leastGrace is what commands before the stop leave of the grace period: a
	// moment to heed the signal in.
	leastGrace = time.Second
)

// hooksOf are the commands that go with a task's start and stop.
func hooksOf(t assignment.Task) runspec.Spec {
	if t.Spec == nil || t.Spec.Run == nil {
		return runspec.Spec{}
	}
	return *t.Spec.Run
}

// greet runs the commands that follow on a task's start. The first that fails
// ends the task, unless its container has ended: that tells more.
func (e *Executor) greet(ctx context.Context, o order) (*engine.Container, error) {
	for i, h := range hooksOf(o.task).PostStart {
		err := e.hook(ctx, o.id, h)
		if err == nil {
			continue
		}
		if c, seen := e.look(ctx, o); seen == nil && !running(c) {
			return c, nil
		}
		return nil, fmt.Errorf("post_start command %d %w", i+1, err)
	}
	return nil, nil
}

// farewell runs the commands that come before a task's stop, within its grace
// period, and returns what is left of that. One that fails keeps nothing from
// stopping.
func (e *Executor) farewell(ctx context.Context, o order) (grace *time.Duration) {
	grace = stopGrace(o.task)
	hooks := hooksOf(o.task).PreStop
	if len(hooks) == 0 || !o.first {
		return grace
	}
	all := engineGrace
	if grace != nil {
		all = *grace
	}
	until := time.Now().Add(all - leastGrace)
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for i, h := range hooks {
		if err := e.hook(ctx, o.id, h); err != nil {
			e.log.Warn("pre_stop command failed; stopping the task anyway", "task", o.qualified(), "command", i+1, "error", err)
			break
		}
	}
	left := max(time.Until(until), 0) + leastGrace
	return &left
}

// hook runs one command in a task's container. Errors omit the arguments, which may hold a password.
func (e *Executor) hook(ctx context.Context, id string, h runspec.Hook) error {
	out, err := e.cfg.Engine.Exec(ctx, id, container.ExecOptions{
		Cmd: h.Cmd, User: h.User, Privileged: h.Privileged, WorkingDir: h.WorkingDir, Env: h.Env,
	})
	program := sensitive.Hide(h).Cmd[0]
	switch {
	case err != nil:
		return fmt.Errorf("(%s) could not be run: %w", program, err)
	case out.ExitCode == 0:
		return nil
	case out.Last == "":
		return errdefs.ErrAborted.WithMessage(fmt.Sprintf("(%s) ended with exit code %d", program, out.ExitCode))
	}
	return errdefs.ErrAborted.WithMessage(fmt.Sprintf("(%s) ended with exit code %d: %s", program, out.ExitCode, out.Last))
}
