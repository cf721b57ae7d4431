package cli

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"
)

// featuresPath is where managers tell of the cluster's feature level.
const featuresPath = "/shoal/v1/features"

// features are the answer there; see manager.Features.
type features struct {
	Level, Next int
	At          time.Time
	Nodes       []struct {
		ID, Hostname, Version, Err string
		Level                      int
	}
}

func (s *shell) clusterCommand() *command {
	return &command{
		name: "cluster", operands: "COMMAND", short: "Inspect or finalize a cluster upgrade",
		commands: []*command{s.clusterFeaturesCommand(), s.clusterFinalizeCommand()},
	}
}

func (s *shell) clusterFeaturesCommand() *command {
	return &command{
		name: "features", short: "Show each manager's version and the cluster's feature level",
		run: func(ctx context.Context, _ []string) error {
			var f features
			if err := s.getJSON(ctx, featuresPath, &f); err != nil {
				return err
			}
			w := tabwriter.NewWriter(s.out, 0, 0, 3, ' ', 0)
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
			fmt.Fprintf(s.out, "\nThe cluster uses feature level %d.\n", f.Level)
			if f.Next > f.Level {
				fmt.Fprintf(s.out, "At %s it moves to level %d, after which managers cannot be downgraded.\n", f.At.Local().Format(time.DateTime), f.Next)
			}
			return nil
		},
	}
}

func (s *shell) clusterFinalizeCommand() *command {
	return &command{
		name: "finalize", short: "Finalize an upgrade and enable the new version's features",
		long: "An upgrade is finalized automatically 24 hours after the last manager is upgraded. Managers cannot be downgraded afterwards.",
		run: func(ctx context.Context, _ []string) error {
			var f features
			if err := s.postJSON(ctx, featuresPath, struct{}{}, &f); err != nil {
				return err
			}
			fmt.Fprintf(s.out, "The cluster uses feature level %d.\n", f.Level)
			return nil
		},
	}
}
