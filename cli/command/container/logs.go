package container

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/client"
	"shoal/cli/command"
)

// LogsFlags are those of docker service logs and docker logs.
type LogsFlags struct {
	container.LogsOptions
	Raw, noTrunc, noIDs, noResolve bool

	container string
}

// Flags returns the flags that set these options.
func (l *LogsFlags) Flags() *command.Flags {
	f := &command.Flags{}
	l.Tail = "all"
	f.Toggle(&l.Details, "details", "Show extra log attributes")
	f.Toggle(&l.Follow, "follow,f", "Follow log output, including new tasks")
	f.Toggle(&l.noResolve, "no-resolve", "Show IDs of nodes and tasks instead of names")
	f.Toggle(&l.noIDs, "no-task-ids", "Do not include task IDs in output")
	f.Toggle(&l.noTrunc, "no-trunc", "Do not truncate IDs")
	f.Toggle(&l.Raw, "raw", "Do not prefix lines with task names")
	f.Time(&l.Since, "since", "Show logs since a timestamp (RFC 3339) or relative time (such as 10m or 1d)")
	f.Text(&l.Tail, "tail,n", "Number of lines to show from the end of each task's log").Def("all")
	f.Toggle(&l.Timestamps, "timestamps,t", "Show timestamps")
	f.Time(&l.Until, "until", "Show logs before a timestamp or relative time")
	return f
}

func (l *LogsFlags) flagsWithContainer() *command.Flags {
	f := l.Flags()
	f.Text(&l.container, "container,c", "Show only this init container or sidecar, or 'main'")
	return f
}

// ServiceLogs returns `shoal service logs`.
func ServiceLogs(s *command.Shell) *command.Command {
	var l LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] SERVICE|TASK", Short: "Show the logs of a service or task", Flags: l.flagsWithContainer(), Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return logs(ctx, s, api, &l, args[0], false)
		}),
	}
}

// LogsCommand returns `shoal logs`.
func LogsCommand(s *command.Shell) *command.Command {
	var l LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] SERVICE|TASK|CONTAINER", Short: "Show the logs of a service, task or container",
		Long:  "Specify a task by name, ID or slot (web.1).",
		Flags: l.flagsWithContainer(), Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return logs(ctx, s, api, &l, args[0], true)
		}),
	}
}

// logs shows what ref says: a service first, then a task, then a container.
func logs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, ref string, containers bool) error {
	l.ShowStdout, l.ShowStderr = true, true
	service, _, err := api.ServiceInspectWithRaw(ctx, ref, swarm.ServiceInspectOptions{})
	if err == nil {
		return swarmLogs(ctx, s, api, l, HasTTY(service.Spec.TaskTemplate), func(o container.LogsOptions) (io.ReadCloser, error) {
			return api.ServiceContainerLogs(ctx, service.ID, l.container, o)
		})
	}
	if !errdefs.IsNotFound(err) {
		return err
	}
	task, _, err := api.TaskInspectWithRaw(ctx, ref)
	if err == nil {
		return swarmLogs(ctx, s, api, l, HasTTY(task.Spec), func(o container.LogsOptions) (io.ReadCloser, error) {
			return api.TaskContainerLogs(ctx, task.ID, l.container, o)
		})
	}
	if !errdefs.IsNotFound(err) {
		return err
	}
	if containers {
		return containerLogs(ctx, s, api, l, ref)
	}
	return fmt.Errorf("no such task or service: %s", ref)
}

// HasTTY reports whether the container has a terminal, so that its log is not multiplexed.
func HasTTY(t swarm.TaskSpec) bool { return t.ContainerSpec != nil && t.ContainerSpec.TTY }

func swarmLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, tty bool, open func(container.LogsOptions) (io.ReadCloser, error)) error {
	if tty && !l.Raw {
		return errors.New("logs of services with a TTY require --raw")
	}
	o := l.LogsOptions
	o.Details = !l.Raw || l.Details // they say whose line it is
	stream, err := open(o)
	if err != nil {
		return err
	}
	defer stream.Close()
	switch {
	case tty:
		_, err = io.Copy(s.Out, stream)
	case l.Raw:
		_, err = stdcopy.StdCopy(s.Out, s.Err, stream)
	default:
		names := &TaskNames{Ctx: ctx, API: api, Flags: l}
		_, err = stdcopy.StdCopy(&NamedLines{s.Out, names, l}, &NamedLines{s.Err, names, l}, stream)
	}
	return err
}

func containerLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, ref string) error {
	ref, err := containerOfTask(ctx, api, ref, l.container)
	if err != nil {
		return err
	}
	c, err := api.ContainerInspect(ctx, ref)
	if err != nil {
		return err
	}
	stream, err := api.ContainerLogs(ctx, ref, l.LogsOptions)
	if err != nil {
		return err
	}
	defer stream.Close()
	if c.Config != nil && c.Config.Tty {
		_, err = io.Copy(s.Out, stream)
	} else {
		_, err = stdcopy.StdCopy(s.Out, s.Err, stream)
	}
	return err
}
