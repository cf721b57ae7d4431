package node

import (
	"context"
	"fmt"
	"time"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/figures"
	"shoal/cli/format"
)

func nodeTop(s *command.Shell) *command.Command {
	var (
		template string
		since    time.Time
		f        = &command.Flags{}
	)
	figures.AddSince(f, &since, "Show means and peaks since a timestamp or a duration such as 1h or 7d")
	f.AddFormat(&template)
	return &command.Command{
		Name: "top", Operands: "[OPTIONS] [NODE...]", Short: "Show the CPU and memory usage of nodes",
		Long: "Adds up the usage, reservations and limits of each node's tasks. Percentages refer to the node's capacity.\n" +
			"HOST CPU and HOST MEMORY include all processes, and DISK is the fuller of the engine's and shoal's file systems.\n" +
			"'shoal service top' suggests reservations.",
		Flags: f, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			refs, err := nodeRefs(ctx, api, args)
			if err != nil {
				return err
			}
			if !since.IsZero() {
				return runNodeTopSince(ctx, s, api, template, usage.Query{Nodes: refs, Since: since})
			}
			return runNodeTop(ctx, s, api, template, refs)
		}),
	}
}

// nodeRefs replaces "self" with the ID of the connected node.
func nodeRefs(ctx context.Context, api *client.Client, args []string) (refs []string, _ error) {
	for _, arg := range args {
		ref, err := command.NodeRef(ctx, api, arg)
		if err != nil {
			return nil, err
		}
		refs = append(refs, ref)
	}
	return refs, nil
}

func runNodeTop(ctx context.Context, s *command.Shell, api *client.Client, template string, refs []string) error {
	nodes, err := api.NodeUsage(ctx, refs...)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Error != "" {
			fmt.Fprintf(s.Err, "no usage from %s: %s\n", n.Name, n.Error)
		}
	}
	s.Report(nodes)
	return format.WriteNodeTop(s.Out, template, nodes)
}

func runNodeTopSince(ctx context.Context, s *command.Shell, api *client.Client, template string, q usage.Query) error {
	all, err := figures.Fetch(ctx, s, api, q)
	if err != nil {
		return err
	}
	s.Report(all.Nodes)
	return figures.WriteNodes(s.Out, template, all.Nodes)
}
