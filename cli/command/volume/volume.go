// Package volume implements `shoal volume`.
package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/option"
	"shoal/cli/progress"
)

// Command returns `shoal volume`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "volume", Short: "Manage volumes",
		Long: "VOLUME is a name or an ID. Use NAME.REPLICA for one volume of a per-replica claim,\n" +
			"and NAME@NODE if several nodes have a volume with that name.",
		Commands: []*command.Command{
			backup(s), listBackups(s), claimCommand(s), classCommand(s), create(s), listFiles(s), inspect(s), list(s), move(s), operationCommand(s),
			promote(s), rebind(s), register(s), repositoryCommand(s), resizeCommand(s), restore(s), restoreLost(s), remove(s), settings(s),
			snapshotCommand(s), undelete(s), update(s), verify(s),
		},
	}
}

type runFunc = func(ctx context.Context, args []string) error

func remove(s *command.Shell) *command.Command {
	var (
		purge bool
		f     = &command.Flags{}
	)
	f.Toggle(&purge, "purge", "Delete the data now instead of moving it to the trash")
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "[OPTIONS] VOLUME [VOLUME...]", Short: "Move volumes to the trash",
		Long: "The name of a claim removes the claim and all its volumes. A volume that is in use is not removed.\n" +
			"The trash keeps data for 72 hours, unless its class sets another time; see 'shoal volume undelete'.",
		Flags: f, Min: 1, Max: -1, Completes: "volume",
		Run: s.Each(func(ctx context.Context, api *client.Client, ref string) error {
			err := api.RemoveVolume(ctx, ref, purge)
			if err == nil && !purge {
				s.WarnOfTrashedDisks(ctx, api, ref)
			}
			return err
		}),
	}
}

func undelete(s *command.Shell) *command.Command {
	var (
		u volumespec.Undelete
		f = &command.Flags{}
	)
	f.Text(&u.As, "as", "New name, required if the old one is in use")
	return &command.Command{
		Name: "undelete", Operands: "[OPTIONS] VOLUME", Short: "Take a volume out of the trash",
		Long:  "VOLUME is a name or an ID from 'shoal volume ls --trash'. It takes the place of a lost volume with its name.",
		Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			return s.Each(func(ctx context.Context, api *client.Client, _ string) error {
				return api.UndeleteVolume(ctx, args[0], u)
			})(ctx, []string{cmp.Or(u.As, args[0])}) // prints the name that it has now
		},
	}
}

func resizeCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "resize", Operands: "VOLUME SIZE", Short: "Grow a volume without restarting its tasks",
		Long: "SIZE is the new total in binary units, such as 40G. Volumes cannot shrink.\n" +
			"For a CSI disk, the command waits for the driver, and fails if that refuses the size.",
		Min: 2, Max: 2, Completes: "volume",
		Run: func(ctx context.Context, args []string) error {
			size, err := option.VolumeSize(args[1])
			if err != nil {
				return fmt.Errorf("invalid size %q: %w", args[1], err)
			}
			return s.Each(func(ctx context.Context, api *client.Client, ref string) error {
				if err := api.ResizeVolume(ctx, ref, size); err != nil {
					return err
				}
				return progress.AwaitResize(ctx, s, api, ref)
			})(ctx, args[:1])
		},
	}
}

func rebind(s *command.Shell) *command.Command {
	var (
		r volumespec.Rebind
		f = &command.Flags{}
	)
	f.Toggle(&r.Empty, "empty", "Start again with an empty volume, if no task is running on it; the old data goes to the trash")
	f.Toggle(&r.Keep, "keep", "Choose this copy for waiting tasks, or accept the data that a lost volume's node has now")
	f.Toggle(&r.NodeOff, "node-off", "Declare that the node that last wrote to this shared volume is powered off")
	f.Text(&r.To, "to", "Bind a volume that has no claim to this claim (format: CLAIM or CLAIM.REPLICA)")
	f.Text(&r.Slot, "slot", "Assign this copy to a replica, also before its service exists (format: SERVICE.SLOT)")
	return &command.Command{
		Name: "rebind", Operands: "VOLUME --empty | --keep | --node-off | --to CLAIM | --slot SLOT", Short: "Change which data a volume's tasks use",
		Long:  "Use --node-off only after the node is really off: if it still runs, two tasks write to the same data.",
		Flags: f, Min: 1, Max: 1, Completes: "volume",
		Run: s.Each(func(ctx context.Context, api *client.Client, ref string) error {
			switch r {
			case volumespec.Rebind{Empty: true}, volumespec.Rebind{Keep: true}, volumespec.Rebind{NodeOff: true}:
			default:
				if (r.To == "") == (r.Slot == "") || r != (volumespec.Rebind{To: r.To, Slot: r.Slot}) {
					return errors.New("specify exactly one of --empty, --keep, --node-off, --to and --slot")
				}
			}
			err := api.RebindVolume(ctx, ref, r)
			if err == nil && r.Empty {
				s.WarnOfTrashedDisks(ctx, api, ref)
			}
			return err
		}),
	}
}

func register(s *command.Shell) *command.Command {
	var (
		r           volumespec.Register
		diskContext pairs
		topology    []volumespec.Segments
		f           = &command.Flags{}
	)
	f.Text(&r.Node, "node", "Node that has the directory; required unless the class is shared")
	f.Text(&r.Class, "class", "Let any claim of this class bind it, not only the one with its name")
	f.Func(option.Setter(&r.Size, option.VolumeSize), "bytes", "size", "Capacity to offer, such as 20G")
	f.Func(diskContext.add, "list", "context", "Volume context of a CSI disk, repeatable (format: KEY=VALUE)")
	f.Func(addSegments(&topology), "list", "topology", "Place with access to a CSI disk, repeatable (format: KEY=VALUE[,KEY=VALUE...])")
	return &command.Command{
		Name: "register", Operands: "[OPTIONS] NAME PATH|DISK_ID", Short: "Add an existing directory or CSI disk as a volume",
		Long: "A claim of the same class binds the smallest registered volume that fits. shoal never deletes the directory or disk.\n" +
			"DISK_ID requires a CSI class. Only the claim called NAME binds a disk.",
		Flags: f, Min: 2, Max: 2,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) (err error) {
			r.Name, r.Path = args[0], args[1]
			if f.Changed("context", "topology") {
				r.Disk = &volumespec.Disk{Context: diskContext.added, Topology: topology}
			}
			if r.Node, err = nodeRef(ctx, api, r.Node); err != nil {
				return err
			}
			if _, err := api.RegisterVolume(ctx, r); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, r.Name)
			return nil
		}),
	}
}

func settings(s *command.Shell) *command.Command {
	var (
		onNodeLoss, accept, require string
		f                           = &command.Flags{}
	)
	f.Choice(&onNodeLoss, "on-node-loss", "What a task does when its volume's node is unavailable", volumespec.Wait, volumespec.Empty)
	f.Text(&accept, "accept-no-backup", `Stack whose data without a backup is no problem, or "*" for the whole cluster`)
	f.Text(&require, "require-backup", `Undo --accept-no-backup for a stack, or for "*"`)
	return &command.Command{
		Name: "settings", Reports: true, Operands: "[OPTIONS]", Short: "Show or change the cluster's defaults for volumes",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			current, err := api.VolumeSettings(ctx)
			if err == nil && cmp.Or(onNodeLoss, accept, require) != "" {
				current.OnNodeLoss = cmp.Or(onNodeLoss, current.OnNodeLoss)
				current.AcceptNoBackup = slices.DeleteFunc(current.AcceptNoBackup, func(stack string) bool { return stack == require || stack == accept })
				if accept != "" {
					current.AcceptNoBackup = append(current.AcceptNoBackup, accept)
				}
				err = api.SetVolumeSettings(ctx, current)
			}
			if err != nil {
				return err
			}
			current.OnNodeLoss = cmp.Or(current.OnNodeLoss, volumespec.Wait)
			s.Report(current)
			fmt.Fprintln(s.Out, "on-node-loss:", current.OnNodeLoss)
			if len(current.AcceptNoBackup) > 0 {
				fmt.Fprintln(s.Out, "accept-no-backup:", strings.Join(current.AcceptNoBackup, ", "))
			}
			return nil
		}),
	}
}

// nodeRef resolves "self". An empty reference stays empty.
func nodeRef(ctx context.Context, api *client.Client, ref string) (string, error) {
	if ref == "" {
		return "", nil
	}
	return command.NodeRef(ctx, api, ref)
}
