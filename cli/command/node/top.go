package node

import (
	"context"
	"fmt"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

func nodeTop(s *command.Shell) *command.Command {
	var (
		template string
		f        = &command.Flags{}
	)
	f.AddFormat(&template)
	return &command.Command{
		Name: "top", Operands: "[OPTIONS] [NODE...]", Short: "Show the CPU and memory usage of nodes",
		Long: "Adds up the usage, reservations and limits of each node's tasks. Percentages refer to the node's capacity.\n" +
			"HOST MEMORY includes all processes, and DISK is the fuller of the engine's and shoal's file systems.\n" +
			"'shoal service top' suggests reservations.",
		Flags: f, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return runNodeTop(ctx, s, api, template, args)
		}),
	}
}

func runNodeTop(ctx context.Context, s *command.Shell, api *client.Client, template string, refs []string) (err error) {
	for i, ref := range refs {
		if refs[i], err = command.NodeRef(ctx, api, ref); err != nil {
			return err
		}
	}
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
