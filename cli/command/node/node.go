// Package node implements `shoal node`.
package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/system"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal node`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "node", Short: "Manage nodes",
		Commands: []*command.Command{
			nodeAvailability(s, "activate", "Resume scheduling tasks on nodes", swarm.NodeAvailabilityActive),
			nodeAdd(s),
			nodeRole(s, "demote", "Demote managers to workers", swarm.NodeRoleWorker),
			nodeDf(s), nodeDrain(s),
			nodeInspect(s), nodeList(s), nodeMaintain(s),
			nodeAvailability(s, "pause", "Stop scheduling new tasks on nodes", swarm.NodeAvailabilityPause),
			nodeRole(s, "promote", "Promote workers to managers", swarm.NodeRoleManager),
			nodePs(s), nodeRemove(s), nodeTaint(s), nodeTop(s), nodeUpdate(s),
		},
	}
}

func nodeList(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "id", "label", "membership", "name", "node.label", "role")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List nodes in the cluster", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			nodes, err := api.ListNodes(ctx, swarm.NodeListOptions{Filters: l.Filter.Value()})
			if err != nil {
				return err
			}
			var info system.Info
			if len(nodes) > 0 && !l.Quiet {
				if info, err = api.Info(ctx); err != nil {
					return err
				}
			}
			s.Report(nodes)
			return format.Write(s.Out, format.Nodes(), l.Format, l.Quiet, format.NodeRows(nodes, info.Swarm.NodeID, info.Swarm.Cluster))
		}),
	}
}

func nodePs(s *command.Shell) *command.Command {
	l, f := command.NewTaskList("desired-state", "id", "label", "name")
	return &command.Command{
		Name: "ps", Operands: "[OPTIONS] [NODE...]", Short: "List tasks on one or more nodes, by default the current one",
		Flags: f, Min: 0, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return runNodePs(ctx, s, api, l, args)
		}),
	}
}

func runNodePs(ctx context.Context, s *command.Shell, apiClient *client.Client, l *command.ListFlags, refs []string) error {
	if len(refs) == 0 {
		refs = []string{"self"}
	}
	var errs []error
	var tasks []api.Task
	for _, ref := range refs {
		found, err := nodeTasks(ctx, apiClient, ref, l)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		tasks = append(tasks, found...)
	}
	if len(errs) == 0 || len(tasks) > 0 {
		errs = append(errs, s.PrintTasks(ctx, apiClient, tasks, l))
	}
	return errors.Join(errs...)
}

func nodeTasks(ctx context.Context, apiClient *client.Client, ref string, l *command.ListFlags) ([]api.Task, error) {
	id, err := command.NodeRef(ctx, apiClient, ref)
	if err != nil {
		return nil, err
	}
	node, _, err := apiClient.NodeInspectWithRaw(ctx, id)
	if err != nil {
		return nil, err
	}
	filter := l.Filter.Value().Clone()
	filter.Add("node", node.ID)
	return apiClient.ListTasks(ctx, swarm.TaskListOptions{Filters: filter})
}

func nodeInspect(s *command.Shell) *command.Command {
	var (
		i command.InspectFlags
		f = &command.Flags{}
	)
	i.Add(f)
	return &command.Command{
		Name: "inspect", Operands: "[OPTIONS] self|NODE [NODE...]", Short: "Display detailed information on one or more nodes",
		Flags: f, Min: 1, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			var last []byte // the response for the node that is printed next
			get := func(ref string) (any, []byte, error) {
				id, err := command.NodeRef(ctx, apiClient, ref)
				if err != nil {
					return nil, nil, err
				}
				node, raw, err := apiClient.NodeInspectWithRaw(ctx, id)
				if errdefs.IsNotFound(err) {
					err = fmt.Errorf("Error: no such node: %s", ref) // Docker's wording
				}
				last = raw
				return node, raw, err
			}
			return s.Inspect(&i, args, get, func(v any) {
				if node, ok := v.(swarm.Node); ok {
					format.PrettyNode(s.Out, node)
					format.PrettyTaints(s.Out, taintsOf(last))
					printConnection(s.Out, last)
				}
			})
		}),
	}
}

func nodeRemove(s *command.Shell) *command.Command {
	var (
		force, yes bool
		f          = &command.Flags{}
	)
	f.Toggle(&force, "force,f", "Force removal of nodes that are not down")
	f.Toggle(&yes, "yes,y", "Do not ask before removing a node that has volumes, snapshots or built images")
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "[OPTIONS] NODE [NODE...]", Short: "Remove one or more nodes from the cluster",
		Flags: f, Min: 1, Max: -1, Completes: "node",
		Run: s.Each(func(ctx context.Context, api *client.Client, ref string) error {
			if err := confirmRemoval(ctx, s, api, ref, force, yes); err != nil {
				return err
			}
			node, _, _ := api.NodeInspectWithRaw(ctx, ref) // the removal reports the error
			if err := api.NodeRemove(ctx, ref, swarm.NodeRemoveOptions{Force: force}); err != nil {
				return err
			}
			warnAboutFirewalls(ctx, s, api, node)
			return nil
		}),
	}
}
