// Package cluster implements the commands that create, join, configure, secure,
// back up and restore a cluster, migrate from Swarm, and those that start the local daemon.
package cluster

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"shoal/api/client"
	"shoal/cli/command"
)

// Command returns `shoal cluster`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "cluster", Operands: "COMMAND", Short: "Create or upgrade a cluster",
		Commands: []*command.Command{
			clusterCreateCommand(s), clusterFeaturesCommand(s), clusterFinalizeCommand(s), clusterUpgradeCommand(s), pathAgentCommand(s),
		},
	}
}

func clusterFeaturesCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "features", Reports: true, Short: "Show each manager's version and the cluster's feature level",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			f, err := api.Features(ctx)
			if err != nil {
				return err
			}
			s.Report(f)
			w := tabwriter.NewWriter(s.Out, 0, 0, 3, ' ', 0)
			fmt.Fprintln(w, "MANAGER\tHOSTNAME\tVERSION\tFEATURE LEVEL")
			for _, n := range f.Nodes {
				if n.Err != "" {
					fmt.Fprintf(w, "%s\t%s\tunknown\t%s\n", n.ID, n.Hostname, n.Err)
					continue
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%d\n", n.ID, n.Hostname, n.Version, n.Level)
			}
			if err := w.Flush(); err != nil {
				return err
			}
			fmt.Fprintf(s.Out, "\nThe cluster uses feature level %d.\n", f.Level)
			if f.Next > f.Level {
				fmt.Fprintf(s.Out, "At %s it moves to level %d, after which managers cannot be downgraded.\n", f.At.Local().Format(time.DateTime), f.Next)
			}
			return nil
		}),
	}
}

func clusterFinalizeCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "finalize", Short: "Finalize an upgrade and enable the new version's features",
		Long: "An upgrade is finalized automatically 24 hours after the last manager is upgraded. Managers cannot be downgraded afterwards.",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			f, err := api.FinalizeUpgrade(ctx)
			if err != nil {
				return err
			}
			fmt.Fprintf(s.Out, "The cluster uses feature level %d.\n", f.Level)
			return reportEncryption(ctx, s, api)
		}),
	}
}
