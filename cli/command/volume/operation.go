package volume

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/option"
	"shoal/cli/progress"
)

const exitCodes = "\n\nExit codes: 0 done, 1 rejected or failed, 124 timed out, 130 interrupted (the operation continues)."

func waitFlags(f *command.Flags) *progress.WaitFlags {
	w := &progress.WaitFlags{}
	w.Add(f)
	f.Find("detach").Usage = "Print the operation's ID and exit instead of waiting for it"
	return w
}

// operation adds the flags for waiting to f, and waits for the operation that start returns.
func operation(s *command.Shell, f *command.Flags, start func(ctx context.Context, api *client.Client, args []string) (volumespec.Operation, error)) runFunc {
	wait := waitFlags(f)
	return s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
		o, err := start(ctx, api, args)
		if err != nil {
			return err
		}
		s.Warn([]string{o.Warning})
		return progress.WaitOperations(ctx, s, api, *wait, o)
	})
}

func move(s *command.Shell) *command.Command {
	var (
		m volumespec.Move
		f = &command.Flags{}
	)
	f.Text(&m.Node, "to", "Target node; required without --class")
	f.Text(&m.Class, "class", "New class of the volume and its claim")
	f.Func(option.Setter(&m.Size, option.VolumeSize), "bytes", "size", "Larger size in the new class, such as 20G")
	return &command.Command{
		Name: "move", Operands: "[OPTIONS] VOLUME", Short: "Move a volume and its tasks to another node or class",
		Long: "Copies the data while the tasks run, stops them for a final pass, and starts them on the target.\n" +
			"Volumes that share a task move together. The old copy goes to the trash. Both nodes need rsync." + exitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "volume", Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (o volumespec.Operation, err error) {
			if m.Node == "" && m.Class == "" {
				return o, errors.New("--to is required: name the target node, or a class with --class")
			}
			if m.Node != "" {
				if m.Node, err = nodeRef(ctx, api, m.Node); err != nil {
					return o, err
				}
			}
			return api.MoveVolume(ctx, args[0], m)
		}),
	}
}

func promote(s *command.Shell) *command.Command {
	f := &command.Flags{}
	return &command.Command{
		Name: "promote", Operands: "[OPTIONS] VOLUME", Short: "Replace a volume with its standby copy",
		Long: "The tasks start on the standby's node, without the writes since its last refresh; 'shoal volume ls' shows its age.\n" +
			"The old copy goes to the trash." + exitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "volume", Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (volumespec.Operation, error) {
			return api.PromoteStandby(ctx, args[0])
		}),
	}
}

func operationCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "operation", Short: "Manage moves, snapshots, backups and restores in progress",
		Commands: []*command.Command{
			{
				Name: "cancel", Operands: "OPERATION [OPERATION...]", Short: "Stop operations and leave their volumes as they were", Min: 1, Max: -1,
				Run: s.ForEach((*client.Client).CancelVolumeOperation),
			},
			listOperations(s),
		},
	}
}

func listOperations(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "id", "type", "volume")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List current and recent operations", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			operations, err := api.ListVolumeOperations(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			operations = slices.DeleteFunc(operations, func(o volumespec.Operation) bool {
				return !hasPrefix(filter, "id", o.ID) || !equals(filter, "type", o.Type) || !equals(filter, "volume", o.Volumes...)
			})
			s.Report(operations)
			return format.Write(s.Out, format.Operations(), l.Format, l.Quiet, format.OperationRows(operations, time.Now()))
		}),
	}
}
