package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/format"
)

func (s *shell) stackCommand() *command {
	return &command{
		name: "stack", short: "Manage stacks deployed from compose files",
		commands: []*command{
			s.stackDeploy(), s.stackPlan(), s.stackList(), s.stackPs(), s.stackServices(), s.stackConfig(), s.stackRemove(), s.stackLogs(),
			s.stackHistory(), s.stackDiff(), s.stackRollback(), s.stackGet(), s.stackImport(), s.stackExport(),
		},
	}
}

// stackPath is a call about a stack, what "" the one about the stack itself.
func stackPath(name, what string) string {
	path := "/shoal/v1/stacks/" + url.PathEscape(name)
	if what != "" {
		path += "/" + what
	}
	return path
}

// checkStack refuses what is no name of a stack: names of its services begin
// with it.
func checkStack(name string) error {
	if strings.Trim(name, " \t\n'\"") == "" {
		return fmt.Errorf("invalid stack name: %q", name)
	}
	return nil
}

// inStack is the filter for what belongs to a stack.
func inStack(name string) string { return stackspec.Label + "=" + name }

func (s *shell) stackList() *command {
	var (
		form  string
		quiet bool
		f     = &flags{}
	)
	f.add((*templateValue)(&form), "string", "format", "Print with \"table TEMPLATE\", TEMPLATE (Go template) or \"json\"")
	f.toggle(&quiet, "quiet,q", "Only display names")
	return &command{
		name: "ls", aliases: []string{"list"}, operands: "[OPTIONS]", short: "List stacks",
		long:  "Includes stacks created by 'docker stack deploy'. --format also supports .Phase, .Revision, .Updated and .Message.",
		flags: f, max: 0,
		run: func(ctx context.Context, _ []string) error {
			stacks, err := s.stacks(ctx)
			if err != nil {
				return err
			}
			return format.Write(s.out, format.Stacks(), form, quiet, format.StackRows(stacks, time.Now()))
		},
	}
}

func (s *shell) stacks(ctx context.Context) (all []stackspec.Stack, err error) {
	err = s.getJSON(ctx, "/shoal/v1/stacks", &all)
	return all, err
}

func (s *shell) stackServices() *command {
	var (
		l listFlags
		f = &flags{}
	)
	l.add(f, "IDs", "id", "label", "mode", "name")
	return &command{
		name: "services", operands: "[OPTIONS] STACK", short: "List the services in the stack", flags: f, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			if err := checkStack(args[0]); err != nil {
				return err
			}
			api, err := s.connect()
			if err != nil {
				return err
			}
			filter := l.filter.Value()
			filter.Add("label", inStack(args[0]))
			services, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filter, Status: !l.quiet})
			if err != nil {
				return err
			}
			if len(services) == 0 {
				fmt.Fprintln(s.err, "Nothing found in stack:", args[0])
				return nil
			}
			return format.Write(s.out, format.Services(), l.format, l.quiet, format.ServiceRows(services, true))
		},
	}
}

func (s *shell) stackPs() *command {
	var (
		l listFlags
		f = &flags{}
	)
	l.add(f, "task IDs", "desired-state", "id", "name", "node")
	f.toggle(&l.noTrunc, "no-trunc", "Do not truncate output")
	f.toggle(&l.noResolve, "no-resolve", "Do not map IDs to Names")
	return &command{
		name: "ps", operands: "[OPTIONS] STACK", short: "List the tasks in the stack", flags: f, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error {
			if err := checkStack(args[0]); err != nil {
				return err
			}
			api, err := s.connect()
			if err != nil {
				return err
			}
			filter := l.filter.Value()
			if err := resolveSelf(ctx, api, filter); err != nil {
				return err
			}
			filter.Add("label", inStack(args[0]))
			tasks, err := api.TaskList(ctx, swarm.TaskListOptions{Filters: filter})
			if err != nil {
				return err
			}
			if len(tasks) == 0 {
				return errors.New("nothing found in stack: " + args[0])
			}
			return s.printTasks(ctx, api, tasks, &l)
		},
	}
}
