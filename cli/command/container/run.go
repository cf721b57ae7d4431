package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/container"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/cli/progress"
	"shoal/cli/project"
	"shoal/internal/backoff"
)

// codeNotRun is Docker's exit code for a failure that is not the command's.
const codeNotRun = 125

// FindUndeployed returns the service with a name from the files of its stack, or compose.ErrNoProfileService.
type FindUndeployed func(ctx context.Context, c *client.Client, name string) (*stackspec.Undeployed, error)

// RunCommand returns `shoal run`. newFinder may add flags.
func RunCommand(s *command.Shell, newFinder func(*command.Shell, *command.Flags) FindUndeployed) *command.Command {
	var r stackspec.OneOffRequest
	var replica int64
	var timeout time.Duration
	f := &command.Flags{}
	f.Add((*command.Words)(&r.Entrypoint), "command", "entrypoint", "Replace the entrypoint")
	f.Add(opts.NewListOptsRef(&r.Env, opts.ValidateEnv), "list", "env,e", "Environment variable, repeatable (format: NAME=VALUE)")
	f.Toggle(&r.Stdin, "interactive,i", "Pass standard input to the command")
	f.Toggle(&r.TTY, "tty,t", "Allocate a pseudo-TTY")
	f.Text(&r.User, "user,u", "User to run as (format: NAME|UID[:GROUP|GID])")
	f.Text(&r.Dir, "workdir,w", "Working directory inside the container")
	f.Add(&command.Integer{P: &replica, Min: 1, Max: math.MaxInt32}, "int", "replica", "Slot whose volumes are mounted").Def("the lowest")
	f.Add(&command.Span{P: &timeout}, "duration", "timeout", "Stop the task after this duration (exit code 124)").Def("0 = no timeout")
	for _, name := range []string{"rm", "no-deps", "no-TTY,T"} {
		f.Toggle(new(bool), name, "Accepted for Compose compatibility; this is the default")
	}
	find := newFinder(s, f)
	return &command.Command{
		Name: "run", Operands: "[OPTIONS] SERVICE [COMMAND [ARG...]]", Short: "Run a one-off command with the settings of a service",
		Long: "Starts a task with the service's image, variables, secrets, networks and volumes. It receives no traffic,\n" +
			"and is removed when the command ends or this client is gone.\n" +
			"A service behind a profile that is not deployed is read from the stack's files, so run it in their checkout.\n\n" +
			"Exit codes: the command's, 124 timed out, 125 it could not be run to its end, 130 interrupted.",
		Flags: f, StopAtOperand: true, Min: 1, Max: -1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, apiClient *client.Client, args []string) error {
			r.Args, r.Replica = commandAfter(args), int(replica)
			if f.Changed("entrypoint") && len(r.Entrypoint) == 0 {
				r.Entrypoint, r.Args = r.Args, nil
			}
			switch {
			case f.Changed("interactive"):
			case !r.TTY && adoptInputFile(s):
				r.Stdin = true
			default:
				defer warnOfUnreadInput(s)
			}
			limited, cancel := context.WithTimeout(ctx, cmp.Or(timeout, math.MaxInt64))
			defer cancel()
			code, err := (&oneOff{shell: s, client: apiClient, request: r, find: find}).run(limited, args[0])
			switch {
			case err == nil:
				return endedWith(code)
			case ctx.Err() != nil:
				return ctx.Err()
			case limited.Err() != nil:
				return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("the task was stopped after --timeout %s", timeout)}
			}
			return &command.ExitError{Code: codeNotRun, Err: err}
		}),
	}
}

// oneOff is the client of a one-off task.
type oneOff struct {
	shell     *command.Shell
	client    *client.Client
	find      FindUndeployed
	request   stackspec.OneOffRequest
	heartbeat api.OneOffHeartbeat
	status    api.OneOff
}

func (o *oneOff) run(ctx context.Context, service string) (exitCode int, err error) {
	if o.request.TTY && o.request.Stdin && !o.shell.Terminal().Is {
		return 0, errors.New("the input device is not a TTY: remove -t")
	}
	o.request.OmitVolumesInUse = true
	o.status, err = o.create(ctx, service)
	if err != nil {
		return 0, err
	}
	defer o.remove(ctx)
	reported := ""
	err = o.renewUntil(ctx, func() bool {
		if message := o.status.Message; message != "" && message != reported && !o.status.Ended {
			reported = message
			fmt.Fprintln(o.shell.Err, "waiting:", message)
		}
		return o.status.Prepared
	})
	if err != nil {
		return 0, err
	}
	o.shell.Warn([]string{o.status.Warning})
	return o.attachAndStart(ctx)
}

// create looks in the files for a service that the cluster does not have.
func (o *oneOff) create(ctx context.Context, service string) (api.OneOff, error) {
	status, errCreate := o.client.CreateStackOneOff(ctx, service, o.request)
	if !errdefs.IsNotFound(errCreate) {
		return status, errCreate
	}
	undeployed, err := o.find(ctx, o.client, service)
	if errors.Is(err, compose.ErrNoProfileService) {
		return status, errCreate
	}
	if err != nil {
		return status, err
	}
	o.request.Undeployed = undeployed
	return o.client.CreateStackOneOff(ctx, undeployed.Spec.Services[0].Name, o.request)
}

func (o *oneOff) attachAndStart(ctx context.Context) (exitCode int, err error) {
	task := o.status.TaskID
	stream, err := o.client.ContainerAttach(ctx, task, container.AttachOptions{Stream: true, Stdin: o.request.Stdin, Stdout: true, Stderr: true})
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	streamed := make(chan error, 1)
	go func() {
		err := converse(ctx, o.shell, stream, o.request.TTY, o.request.Stdin, o.resizer(task))
		streamed <- cmp.Or(ignoreUnreadFile(o.shell, err), o.checkComplete(ctx, task))
	}()
	o.heartbeat.Start = task
	err = o.renewUntil(ctx, func() bool { return o.status.Ended && len(streamed) > 0 })
	cancel()
	streamErr := <-streamed
	switch {
	case err != nil:
		return 0, err
	case streamErr != nil:
		return 0, fmt.Errorf("the command exited with %d, but its input or output may be incomplete: %w", *o.status.ExitCode, streamErr)
	}
	o.shell.Warn([]string{o.status.Message})
	return *o.status.ExitCode, nil
}

// checkComplete tells the end of the output from a lost connection, which looks the same on the stream.
func (o *oneOff) checkComplete(ctx context.Context, task string) error {
	const attempts = 10 // the engine records an exit after it has closed the streams
	for range attempts {
		c, err := o.client.ContainerInspect(ctx, task)
		if err != nil || c.State.Status == container.StateExited {
			return err
		}
		if err := backoff.Pause(ctx, progress.PollEvery); err != nil {
			return err
		}
	}
	return errors.New("the connection to the task was lost")
}

// resizer retries until the container has started.
func (o *oneOff) resizer(task string) func(context.Context, container.ResizeOptions) error {
	return func(ctx context.Context, size container.ResizeOptions) error {
		return progress.Until(ctx, func(ctx context.Context) (bool, error) { return true, o.client.ContainerResize(ctx, task, size) })
	}
}

// renewUntil sends heartbeats until done returns true. It outlasts outages: without a leader, no lease expires.
func (o *oneOff) renewUntil(ctx context.Context, done func() bool) error {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}
	for {
		status, err := client.RetryOutage(ctx, 2*api.OneOffLease, func(ctx context.Context) (api.OneOff, error) {
			return o.client.RenewOneOff(ctx, o.status.ServiceID, o.heartbeat)
		})
		switch {
		case errdefs.IsNotFound(err):
			return fmt.Errorf("the task was removed: by a user, with its service, or after %s without contact to this client", api.OneOffLease)
		case err != nil:
			return err
		case status.Ended && status.ExitCode == nil:
			return errors.New(status.Message)
		}
		o.status = status
		if done() {
			return nil
		}
		if err := pause.Wait(ctx); err != nil {
			return err
		}
	}
}

func (o *oneOff) remove(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_ = o.client.ServiceRemove(ctx, o.status.ServiceID) // otherwise its lease expires
}
