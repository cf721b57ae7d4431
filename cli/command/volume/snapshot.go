package volume

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

func snapshotCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "snapshot", Short: "Manage volume snapshots",
		Commands: []*command.Command{createSnapshot(s), listSnapshots(s), restoreSnapshot(s), removeSnapshot(s)},
	}
}

func createSnapshot(s *command.Shell) *command.Command {
	var (
		with []string
		f    = &command.Flags{}
	)
	f.Add(opts.NewListOptsRef(&with, command.ValidateKey), "list", "with", "Another volume on the same node to capture at the same instant, repeatable")
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] VOLUME NAME", Short: "Take a consistent snapshot of a volume",
		Long:  "Containers that write to the volume are paused for the last step. The snapshot stays on the volume's node." + exitCodes,
		Flags: f, Min: 2, Max: 2, Completes: "volume", Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (volumespec.Operation, error) {
			return api.CreateSnapshot(ctx, args[0], volumespec.CreateSnapshot{Name: args[1], With: with})
		}),
	}
}

func restoreSnapshot(s *command.Shell) *command.Command {
	var only bool
	f := &command.Flags{}
	f.Toggle(&only, "only", onlyUsage)
	return &command.Command{
		Name: "restore", Operands: "[OPTIONS] VOLUME NAME", Short: "Restore a volume, or some of its files, from a snapshot",
		Long: "The volume's tasks are restarted, and its previous data goes to the trash.\n" +
			"The volumes that were captured with it are restored too." + pathHelp + exitCodes,
		Flags: f, Min: 2, Max: 2, Completes: "volume", Reports: true,
		Run: restoreOperation(s, f, func(_ context.Context, _ *client.Client, args []string) (volumespec.Restore, error) {
			return volumespec.Restore{Snapshot: args[1], Only: only}, nil
		}),
	}
}

func removeSnapshot(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "VOLUME NAME [NAME...]", Short: "Delete snapshots of a volume",
		Min: 2, Max: -1, Completes: "volume",
		Run: func(ctx context.Context, args []string) error {
			return s.Each(func(ctx context.Context, api *client.Client, name string) error {
				return api.RemoveSnapshot(ctx, args[0], name)
			})(ctx, args[1:])
		},
	}
}

func listSnapshots(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "name", "node")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS] [VOLUME]", Short: "List the snapshots of one volume or of all",
		Flags: f, Max: 1, Completes: "volume",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			snapshots, err := api.ListSnapshots(ctx, strings.Join(args, ""))
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			snapshots = slices.DeleteFunc(snapshots, func(s volumespec.Snapshot) bool {
				return !hasPrefix(filter, "name", s.Name) || !equals(filter, "node", s.Node)
			})
			s.Report(snapshots)
			return format.Write(s.Out, format.Snapshots(), l.Format, l.Quiet, format.SnapshotRows(snapshots, time.Now()))
		}),
	}
}
