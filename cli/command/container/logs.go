package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/api/tasklog"
	"shoal/cli/command"
	"shoal/cli/project"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// LogsFlags are those of docker service logs and docker logs.
type LogsFlags struct {
	container.LogsOptions
	Raw, noTrunc, noIDs, noResolve bool

	container, grep string
	revision        int64
}

// Flags returns the flags that set these options.
func (l *LogsFlags) Flags() *command.Flags {
	f := &command.Flags{}
	l.Tail = "all"
	f.Toggle(&l.Details, "details", "Show extra log attributes")
	f.Toggle(&l.Follow, "follow,f", "Follow log output, including new tasks")
	f.Text(&l.grep, "grep", "Show only lines that match a regular expression, also of removed tasks")
	f.Toggle(&l.noResolve, "no-resolve", "Show IDs of nodes and tasks instead of names")
	f.Toggle(&l.noIDs, "no-task-ids", "Do not include task IDs in output")
	f.Toggle(&l.noTrunc, "no-trunc", "Do not truncate IDs")
	f.Toggle(&l.Raw, "raw", "Do not prefix lines with task names")
	f.Time(&l.Since, "since", "Show logs since a timestamp (RFC 3339) or relative time (such as 10m or 1d), also of removed tasks")
	f.Text(&l.Tail, "tail,n", "Number of lines to show from the end of each task's log").Def("all")
	f.Toggle(&l.Timestamps, "timestamps,t", "Show timestamps")
	f.Time(&l.Until, "until", "Show logs before a timestamp or relative time")
	return f
}

func (l *LogsFlags) flagsWithContainer() *command.Flags {
	f := l.Flags()
	f.Text(&l.container, "container,c", "Show only this init container or sidecar, or 'main'")
	f.Add(&command.Integer{P: &l.revision, Min: 1, Max: math.MaxInt64}, "int", "revision", `Show only the tasks of this revision of the service, also removed ones (see "shoal service history")`)
	return f
}

// ServiceLogs returns `shoal service logs`.
func ServiceLogs(s *command.Shell) *command.Command {
	var l LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] SERVICE|TASK", Short: "Show the logs of a service or task", Flags: l.flagsWithContainer(), Min: 1, Max: 1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			return logs(ctx, s, api, &l, args[0], false)
		}),
	}
}

// LogsCommand returns `shoal logs`.
func LogsCommand(s *command.Shell) *command.Command {
	var l LogsFlags
	return &command.Command{
		Name: "logs", Operands: "[OPTIONS] [STACK|SERVICE|TASK|CONTAINER]", Short: "Show the logs of a stack, service, task or container",
		Long: "Specify a task by name, ID or slot (web.1). In the directory of a compose file, 'web' is short for 'STACK_web',\n" +
			"and the default is its stack.",
		Flags: l.flagsWithContainer(), Max: 1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			if len(args) == 0 {
				return projectLogs(ctx, s, api, &l)
			}
			return logs(ctx, s, api, &l, args[0], true)
		}),
	}
}

// projectLogs shows the logs of the working directory's stack.
func projectLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags) error {
	stacks, err := api.ListStacks(ctx)
	if err != nil {
		return err
	}
	stack := project.StackOf(project.Here(), stacks)
	if stack == "" {
		return errors.New("this directory names no deployed stack: pass a stack, service or task; see 'shoal ls'")
	}
	return logs(ctx, s, api, l, stack, true)
}

// logs shows what ref says: a service first, then a task, then a container or a stack.
func logs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, ref string, containers bool) error {
	l.ShowStdout, l.ShowStderr = true, true
	q, err := l.Query()
	if err != nil {
		return err
	}
	service, _, err := api.ServiceInspectWithRaw(ctx, ref, swarm.ServiceInspectOptions{})
	if err == nil {
		q.Service = service.ID
		return l.Print(ctx, s, api, q)
	}
	if !errdefs.IsNotFound(err) {
		return err
	}
	task, _, err := api.TaskInspectWithRaw(ctx, ref)
	if err == nil {
		q.Task = task.ID
		return l.Print(ctx, s, api, q)
	}
	if !errdefs.IsNotFound(err) {
		return err
	}
	if containers && isStack(ctx, api, ref) {
		if q.Revision != 0 {
			return fmt.Errorf("--revision needs a service, and %s is a stack; see 'shoal stack services %[1]s'", ref)
		}
		q.Stack = ref
		return l.Print(ctx, s, api, q)
	}
	return otherLogs(ctx, s, api, l, ref, containers)
}

// isStack reports whether a stack has this name, and no container has.
func isStack(ctx context.Context, api *client.Client, name string) bool {
	if _, err := api.InspectStack(ctx, name); err != nil {
		return false
	}
	c, err := api.ContainerInspect(ctx, name)
	return err != nil || c.Name != "/"+name
}

var (
	slotName = lazyregexp.New(`^[^.]+\.\d+$`)
	taskID   = lazyregexp.New(`^([0-9a-z]{12}|[0-9a-z]{25})$`) // as tables print it; a service can have such a name too
)

// otherLogs tries a slot with its earlier tasks, a container, and last what only saved logs or the prefixes of lines name.
func otherLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, ref string, containers bool) error {
	q, err := l.Query()
	if err != nil {
		return err
	}
	byName := q
	byName.Service, _, _ = strings.Cut(ref, "@")
	if q.Searches() && slotName.MatchString(ref) {
		asContainer := *l
		asContainer.Raw = l.Raw || containers
		if err := asContainer.Print(ctx, s, api, byName); !errdefs.IsNotFound(err) {
			return err
		}
	}
	if containers {
		if err := containerLogs(ctx, s, api, l, ref, q); !errdefs.IsNotFound(err) {
			return err
		}
	}
	if q.Searches() && q.Revision == 0 && taskID.MatchString(ref) {
		byID := q
		byID.Task = ref
		byID.Follow = false // a removed task writes nothing
		if err := l.Print(ctx, s, api, byID); !errdefs.IsNotFound(err) {
			return err
		}
	}
	if q.Searches() {
		return removedLogs(ctx, s, api, l, byName, containers)
	}
	if hasTaskID := strings.Count(byName.Service, ".") == 2; hasTaskID {
		if err := l.Print(ctx, s, api, byName); !errdefs.IsNotFound(err) {
			return err
		}
	}
	if containers {
		return errdefs.ErrNotFound.WithMessage("no such stack, service, task or container: " + ref + "; for one that was removed, add --since 7d")
	}
	return errdefs.ErrNotFound.WithMessage("no such task or service: " + ref)
}

// removedLogs searches for a service that had the query's name, and then for such a stack.
func removedLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, q tasklog.Query, stacks bool) error {
	mayBeStack := stacks && q.Revision == 0 && !strings.Contains(q.Service, ".")
	if !mayBeStack {
		return l.Print(ctx, s, api, q)
	}
	if err := l.Print(ctx, s, api, q); !errdefs.IsNotFound(err) {
		return err
	}
	q.Stack = q.Service
	q.Service = ""
	err := l.Print(ctx, s, api, q)
	if errdefs.IsNotFound(err) {
		return errdefs.ErrNotFound.WithMessage("no such stack, service or task, and no saved log of one: " + q.Stack)
	}
	return err
}

// HasTTY reports whether the container has a terminal, so that its log is not multiplexed.
func HasTTY(t swarm.TaskSpec) bool { return t.ContainerSpec != nil && t.ContainerSpec.TTY }

func containerLogs(ctx context.Context, s *command.Shell, api *client.Client, l *LogsFlags, ref string, q tasklog.Query) error {
	ref, err := containerOfTask(ctx, api, ref, l.container)
	if err != nil {
		return err
	}
	c, err := api.ContainerInspect(ctx, ref)
	if err != nil {
		return err
	}
	q.Task = taskOf(c)
	needsTask := q.Grep != "" || q.Revision != 0
	if needsTask && q.Task == "" {
		return apierr.Invalid("--grep and --revision need a service or a task, and %s is another container; pipe its log to grep", ref)
	}
	if q.Searches() && q.Task != "" { // unlike the engine, a search reports what is missing
		q.Container = cmp.Or(c.Config.Labels[runspec.ContainerLabel], "main")
		l.Raw = true
		return l.Print(ctx, s, api, q)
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

// taskOf returns the ID of a container's task, or "".
func taskOf(c container.InspectResponse) string {
	if c.Config == nil {
		return ""
	}
	return c.Config.Labels[attributePrefix+"task.id"]
}
