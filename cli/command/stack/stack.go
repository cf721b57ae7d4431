// Package stack implements `shoal stack`.
package stack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal stack`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "stack", Short: "Manage stacks deployed from compose files or Kubernetes manifests",
		Commands: []*command.Command{
			stackDeploy(s), stackPlan(s), stackList(s), stackPs(s), stackServices(s), stackConfig(s), stackRemove(s), stackLogs(s),
			stackHistory(s), stackDiff(s), stackRollback(s), stackGet(s), stackImport(s), stackExport(s), stackRestart(s),
			stackPromote(s), stackAbort(s), stackStop(s), stackStart(s), stackClone(s), stackOpen(s), stackSchema(s),
		},
	}
}

// DeployCommand returns `shoal deploy`.
func DeployCommand(s *command.Shell) *command.Command {
	c := shortcut(stackDeploy(s))
	c.Aliases = nil // see UpCommand
	return c
}

// UpCommand returns `shoal up`. It differs from `shoal deploy` only in refusing what looks like Compose's `up SERVICE`.
func UpCommand(s *command.Shell) *command.Command {
	c := shortcut(deployCommand(s, &deployFlags{Flags: &command.Flags{}, atomic: true, refusesService: true}))
	c.Name = "up"
	c.Aliases = nil
	c.Hidden = true
	return c
}

// RollbackCommand returns `shoal rollback`.
func RollbackCommand(s *command.Shell) *command.Command { return shortcut(stackRollback(s)) }

func shortcut(c *command.Command) *command.Command {
	c.Long = "Same as 'shoal stack " + c.Name + "'.\n" + c.Long
	return c
}

// checkStack refuses what is no name of a stack: names of its services begin
// with it.
func checkStack(name string) error {
	if strings.Trim(name, " \t\n'\"") == "" || strings.Contains(name, "/") {
		return fmt.Errorf("invalid stack name: %q", name)
	}
	return nil
}

// onStack returns a Command.Run whose first operand names a stack.
func onStack(s *command.Shell, run func(context.Context, *client.Client, []string) error) func(context.Context, []string) error {
	return withValidStack(s.Connected(run))
}

// withValidStack checks the name without connecting, for commands whose files can select the cluster.
func withValidStack(run func(context.Context, []string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			if err := checkStack(args[0]); err != nil {
				return err
			}
		}
		return run(ctx, args)
	}
}

// inStack is the filter for what belongs to a stack.
func inStack(name string) string { return stackspec.Label + "=" + name }

func stackList(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List stacks",
		Long:  "Includes stacks created by 'docker stack deploy'. --format also supports .Phase, .Revision, .Updated and .Message.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			stacks, err := api.ListStacks(ctx)
			if err != nil {
				return err
			}
			s.Report(stacks)
			table := format.Stacks()
			if slices.ContainsFunc(stacks, func(stack stackspec.Stack) bool { return stack.Phase.IsStopped() }) {
				table.Default += "\t{{.Phase}}"
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, format.StackRows(stacks, time.Now()))
		}),
	}
}

func stackServices(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "id", "label", "mode", "name")
	return &command.Command{
		Name: "services", Operands: "[OPTIONS] STACK", Short: "List the services in the stack", Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			filter := l.Filter.Value()
			filter.Add("label", inStack(args[0]))
			services, err := api.ListServices(ctx, swarm.ServiceListOptions{Filters: filter, Status: !l.Quiet})
			if err != nil {
				return err
			}
			s.ReportSpecs(services)
			if len(services) == 0 {
				fmt.Fprintln(s.Err, "Nothing found in stack:", args[0])
				return nil
			}
			return format.Write(s.Out, format.Services(), l.Format, l.Quiet, format.ExtendedServiceRows(services, true))
		}),
	}
}

func stackPs(s *command.Shell) *command.Command {
	l, f := command.NewTaskList("desired-state", "id", "name", "node")
	return &command.Command{
		Name: "ps", Operands: "[OPTIONS] STACK", Short: "List the tasks in the stack", Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			filter := l.Filter.Value()
			if err := command.ResolveSelf(ctx, api, filter); err != nil {
				return err
			}
			filter.Add("label", inStack(args[0]))
			tasks, err := api.ListTasks(ctx, swarm.TaskListOptions{Filters: filter})
			if err != nil {
				return err
			}
			if len(tasks) == 0 {
				return errors.New("nothing found in stack: " + args[0])
			}
			return s.PrintTasks(ctx, api, tasks, l)
		}),
	}
}
