// Package container implements the commands that act on the containers of tasks:
// logs, exec, attach, cp, top, stats and port-forward.
package container

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/cli/command"
	"shoal/cli/project"
	"shoal/internal/backoff"
)

// ExecCommand returns `shoal exec`.
func ExecCommand(s *command.Shell) *command.Command {
	var (
		o      container.ExecOptions
		detach bool
		noTTY  bool
		env    []string
		name   string
		f      = &command.Flags{}
	)
	f.Text(&name, "container,c", "Run in this init container or sidecar of the task")
	f.Toggle(&detach, "detach,d", "Run the command in the background")
	f.Text(&o.DetachKeys, "detach-keys", "Key sequence for detaching (format: ctrl-p,ctrl-q)")
	f.Add(opts.NewListOptsRef(&env, opts.ValidateEnv), "list", "env,e", "Environment variable, repeatable (format: NAME=VALUE)")
	f.Toggle(&o.AttachStdin, "interactive,i", "Keep STDIN open")
	f.Toggle(&noTTY, "no-TTY,T", "Pass standard input without a pseudo-TTY, as in Compose")
	f.Toggle(&o.Privileged, "privileged", "Give extended privileges to the command")
	f.Toggle(&o.Tty, "tty,t", "Allocate a pseudo-TTY")
	f.Text(&o.User, "user,u", "User to run as (format: NAME|UID[:GROUP|GID])")
	f.Text(&o.WorkingDir, "workdir,w", "Working directory inside the container")
	return &command.Command{
		Name: "exec", Operands: "[OPTIONS] SERVICE|TASK|CONTAINER COMMAND [ARG...]", Short: "Run a command in a task on any node",
		Long:  targetHelp + "\nInput that is redirected from a file is passed on; a pipe needs -i. Returns the command's exit code.",
		Flags: f, StopAtOperand: true, Min: 2, Max: -1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			o.Cmd, o.Env = commandAfter(args), env
			o.AttachStdout, o.AttachStderr = !detach, !detach
			o.Tty = o.Tty && !noTTY
			switch {
			case f.Changed("interactive") || detach:
			case noTTY, !o.Tty && adoptInputFile(s):
				o.AttachStdin = true
			default:
				defer warnOfUnreadInput(s)
			}
			return exec(ctx, s, api, args[0], name, o, detach)
		}),
	}
}

func exec(ctx context.Context, s *command.Shell, api *client.Client, ref, name string, o container.ExecOptions, detach bool) error {
	if o.Tty && o.AttachStdin && !detach && !s.Terminal().Is {
		return errors.New("the input device is not a TTY")
	}
	ref, err := resolveTarget(ctx, api, ref)
	if err != nil {
		return err
	}
	ref, err = containerOfTask(ctx, api, ref, name)
	if err != nil {
		return err
	}
	var (
		created container.ExecCreateResponse
		stream  types.HijackedResponse
	)
	err = whenUnpaused(ctx, api, ref, func() (err error) {
		if created, err = api.ContainerExecCreate(ctx, ref, o); err != nil {
			return err
		}
		if detach {
			return api.ContainerExecStart(ctx, created.ID, container.ExecStartOptions{Detach: true, Tty: o.Tty})
		}
		stream, err = api.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{Tty: o.Tty})
		return err
	})
	if err != nil || detach {
		return err
	}
	defer stream.Close()
	resize := func(ctx context.Context, size container.ResizeOptions) error {
		return api.ContainerExecResize(ctx, created.ID, size)
	}
	streamErr := converse(ctx, s, stream, o.Tty, o.AttachStdin, resize)
	if err := ignoreUnreadFile(s, streamErr); err != nil {
		return err
	}
	after, err := api.ContainerExecInspect(ctx, created.ID)
	if err != nil {
		return fmt.Errorf("cannot get the command's exit code: %w", err)
	}
	if streamErr != nil && after.Running {
		return streamErr
	}
	return endedWith(after.ExitCode)
}

// maxPauseWait is twice the default limit on the pause of a snapshot.
const maxPauseWait = 2 * time.Minute

// whenUnpaused repeats start while it fails because a snapshot has paused a task's container.
// The engine's conflict has other causes too, and the pause may have ended when it is
// inspected, so a running container gets one more attempt.
func whenUnpaused(ctx context.Context, api *client.Client, ref string, start func() error) error {
	deadline := time.Now().Add(maxPauseWait)
	for retried := false; ; {
		err := start()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		c, inspectErr := api.ContainerInspect(ctx, ref)
		if inspectErr != nil || c.Config == nil || c.Config.Labels[taskNameLabel] == "" || !c.State.Running {
			return err
		}
		if !c.State.Paused && (retried || !errdefs.IsConflict(err)) {
			return err
		}
		retried = !c.State.Paused
		if backoff.Pause(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

const taskNameLabel = attributePrefix + "task.name"

// containerOfTask returns a reference to the named container of the task that ref refers to.
// Without a name, that is ref.
func containerOfTask(ctx context.Context, api *client.Client, ref, name string) (string, error) {
	if name == "" {
		return ref, nil
	}
	c, err := api.ContainerInspect(ctx, ref)
	if err != nil {
		return "", err
	}
	if c.Config == nil || c.Config.Labels[taskNameLabel] == "" {
		return "", fmt.Errorf("--container requires a task, but %s is a standalone container", ref)
	}
	return runspec.ContainerName(c.Config.Labels[taskNameLabel], name), nil
}

// endedWith makes a program's exit code ours.
func endedWith(code int) error {
	if code == 0 {
		return nil
	}
	return &command.ExitError{Code: code}
}

// AttachCommand returns `shoal attach`.
func AttachCommand(s *command.Shell) *command.Command {
	var (
		o       container.AttachOptions
		noStdin bool
		f       = &command.Flags{}
	)
	f.Text(&o.DetachKeys, "detach-keys", "Key sequence for detaching (format: ctrl-p,ctrl-q)")
	f.Toggle(&noStdin, "no-stdin", "Do not attach STDIN")
	return &command.Command{
		Name: "attach", Operands: "[OPTIONS] TASK|CONTAINER", Short: "Attach to a task's main process",
		Long: "Specify a task by name, ID or slot (web.1). Ctrl-C detaches without stopping the process, unless it has a TTY.\n" +
			"Returns the process's exit code if it exits.",
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			o.Stream, o.Stdin, o.Stdout, o.Stderr = true, !noStdin, true, true
			return attach(ctx, s, api, args[0], o)
		}),
	}
}

func attach(ctx context.Context, s *command.Shell, api *client.Client, ref string, o container.AttachOptions) error {
	c, err := api.ContainerInspect(ctx, ref)
	if err != nil {
		return err
	}
	if !c.State.Running {
		return fmt.Errorf("cannot attach: container %s is not running; see 'shoal logs %s'", ref, ref)
	}
	o.Stdin = o.Stdin && c.Config.OpenStdin
	ended, failed := api.ContainerWait(ctx, c.ID, "")
	stream, err := api.ContainerAttach(ctx, c.ID, o)
	if err != nil {
		return err
	}
	defer stream.Close()
	resize := func(ctx context.Context, size container.ResizeOptions) error {
		return api.ContainerResize(ctx, c.ID, size)
	}
	if err := converse(ctx, s, stream, c.Config.Tty, o.Stdin, resize); err != nil {
		return err
	}
	// The stream ends with the program, or because the user has detached.
	if now, err := api.ContainerInspect(ctx, c.ID); err == nil && now.State.Running {
		return nil
	}
	select {
	case end := <-ended:
		return endedWith(int(end.StatusCode))
	case err := <-failed:
		return err
	}
}
