package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/option"
)

func classCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "class", Short: "Manage volume classes",
		Commands: []*command.Command{
			createClass(s),
			listDisks(s),
			inspectCommand(s, "CLASS", "classes", func(ctx context.Context, api *client.Client, name string) (any, error) {
				return findClass(ctx, api, name)
			}),
			listClasses(s),
			{
				Name: "rm", Aliases: []string{"remove"}, Operands: "CLASS [CLASS...]", Short: "Remove classes that no claim uses", Min: 1, Max: -1,
				Run: s.ForEach((*client.Client).RemoveClass),
			},
			updateClass(s),
		},
	}
}

// classFlags are the flags of class create and update. Only those given change a class.
type classFlags struct {
	*command.Flags
	given               volumespec.Class
	options             pairs
	removedConstraints  []string
	removedMountOptions []string
}

func newClassFlags() *classFlags {
	f := &classFlags{Flags: &command.Flags{}}
	c := &f.given
	f.Choice((*string)(&c.Driver), "driver,d", "Storage driver",
		string(volumespec.Directory), string(volumespec.XFS), string(volumespec.Shared), string(volumespec.NFS), string(volumespec.Plugin),
		string(volumespec.CSI))
	f.Text(&c.Path, "path", "Parent directory of the volumes, or the export of an NFS server")
	f.Text(&c.Server, "server", "Address of the NFS server")
	f.Text(&c.Plugin, "plugin", "Name of the Docker volume plugin or CSI driver")
	f.Text(&c.Secret, "secret", "Secret with NAME=VALUE lines for the calls to a CSI driver")
	f.Text(&c.FSType, "fs-type", "File system of new CSI disks, such as ext4")
	f.Text(&c.SnapshotClass, "snapshot-class", "Class that stores the snapshots of CSI disks")
	f.Choice((*string)(&c.Reclaim), "reclaim", "What happens to a volume when its claim is removed",
		string(volumespec.ReclaimKeep), string(volumespec.ReclaimTrash), string(volumespec.ReclaimDelete))
	f.Func(option.Setter(&c.TrashTime, option.LongDuration), "duration", "trash-time", "How long removed volumes can be undeleted").Def("72h")
	f.Toggle(&c.Default, "default", "Use this class for claims that name none")
	f.Text((*string)(&c.Fence), "fence", "How a lost node is kept from writing to shared storage, for failover (format: run:SERVICE, detach, or none)")
	return f
}

func (f *classFlags) applyTo(c *volumespec.Class) error {
	set(f.Flags, "driver", &c.Driver, f.given.Driver)
	set(f.Flags, "path", &c.Path, f.given.Path)
	set(f.Flags, "server", &c.Server, f.given.Server)
	set(f.Flags, "plugin", &c.Plugin, f.given.Plugin)
	set(f.Flags, "reclaim", &c.Reclaim, f.given.Reclaim)
	set(f.Flags, "trash-time", &c.TrashTime, f.given.TrashTime)
	set(f.Flags, "default", &c.Default, f.given.Default)
	set(f.Flags, "fence", &c.Fence, f.given.Fence)
	set(f.Flags, "secret", &c.Secret, f.given.Secret)
	set(f.Flags, "fs-type", &c.FSType, f.given.FSType)
	set(f.Flags, "snapshot-class", &c.SnapshotClass, f.given.SnapshotClass)
	if c.Fence == none {
		c.Fence = ""
	}
	if f.Changed("trash-time") && c.TrashTime == 0 {
		return command.BadFlag("trash-time", "0", "must be positive; use --reclaim delete or 'shoal volume rm --purge' to skip the trash")
	}
	c.Options = f.options.applyTo(c.Options)
	if missing := editList(&c.Constraints, f.removedConstraints, f.given.Constraints); missing != "" {
		return fmt.Errorf("class %s has no constraint %q; see 'shoal volume class ls'", c.Name, missing)
	}
	if missing := editList(&c.MountOptions, f.removedMountOptions, f.given.MountOptions); missing != "" {
		return fmt.Errorf("class %s has no mount option %q; see 'shoal volume class inspect %[1]s'", c.Name, missing)
	}
	return nil
}

// editList removes and then adds items. It stops at an item to remove that is missing.
func editList(items *[]string, removed, added []string) (missing string) {
	for _, item := range removed {
		i := slices.Index(*items, item)
		if i < 0 {
			return item
		}
		*items = slices.Delete(*items, i, i+1)
	}
	for _, item := range added {
		if !slices.Contains(*items, item) {
			*items = append(*items, item)
		}
	}
	return ""
}

func createClass(s *command.Shell) *command.Command {
	f := newClassFlags()
	f.Find("driver").Def(`"directory"`)
	f.Find("snapshot-class").Def(`"local"`)
	f.Find("reclaim").Def(`"keep"`)
	f.Func(f.options.add, "list", "opt,o", "NFS mount option, plugin option or CSI parameter, repeatable (format: KEY[=VALUE])")
	f.Add(opts.NewListOptsRef(&f.given.MountOptions, command.ValidateKey), "list", "mount-opt", "Mount option of CSI disks, repeatable")
	f.Add(opts.NewListOptsRef(&f.given.Constraints, command.ValidateKey), "list", "constraint", "Placement constraint for eligible nodes, repeatable")
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] CLASS", Short: "Create a volume class",
		Long: "Drivers:\n" +
			"  directory   a directory on one node; the size is monitored\n" +
			"  xfs         an XFS loop file on one node; the size is enforced\n" +
			"  shared      a directory under --path, which all eligible nodes have mounted\n" +
			"  nfs         a directory of the export --path on --server\n" +
			"  plugin      a volume of the Docker volume plugin --plugin\n" +
			"  csi         a disk of the CSI driver --plugin, which is a service with x-csi (experimental)",
		Flags: f.Flags, Min: 1, Max: 1,
		Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
			class := volumespec.Class{Name: name, Driver: volumespec.Directory}
			if err := f.applyTo(&class); err != nil {
				return err
			}
			return api.CreateClass(ctx, class)
		}),
	}
}

func updateClass(s *command.Shell) *command.Command {
	f := newClassFlags()
	f.Func(f.options.add, "list", "opt-add", "Add or update an NFS mount option, plugin option or CSI parameter (format: KEY[=VALUE])")
	f.Func(f.options.remove, "list", "opt-rm", "Remove an option by its key")
	f.Add(opts.NewListOptsRef(&f.given.MountOptions, command.ValidateKey), "list", "mount-opt-add", "Add a mount option of CSI disks")
	f.Add(opts.NewListOptsRef(&f.removedMountOptions, command.ValidateKey), "list", "mount-opt-rm", "Remove a mount option of CSI disks")
	f.Add(opts.NewListOptsRef(&f.given.Constraints, command.ValidateKey), "list", "constraint-add", "Add a placement constraint")
	f.Add(opts.NewListOptsRef(&f.removedConstraints, command.ValidateKey), "list", "constraint-rm", "Remove a placement constraint")
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] CLASS", Short: "Update a volume class",
		Long:  "Existing volumes keep their driver and location.",
		Flags: f.Flags, Min: 1, Max: 1,
		Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to update; see 'shoal volume class update --help'")
			}
			class, err := findClass(ctx, api, name)
			if err != nil {
				return err
			}
			if err := f.applyTo(&class); err != nil {
				return err
			}
			return api.UpdateClass(ctx, class)
		}),
	}
}

func findClass(ctx context.Context, api *client.Client, name string) (volumespec.Class, error) {
	classes, err := api.ListClasses(ctx)
	if err != nil {
		return volumespec.Class{}, err
	}
	i := slices.IndexFunc(classes, func(c volumespec.Class) bool { return c.Name == name })
	if i < 0 {
		return volumespec.Class{}, fmt.Errorf("volume class %s not found; see 'shoal volume class ls'", name)
	}
	return classes[i], nil
}

func listClasses(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "driver", "name")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List volume classes", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			classes, err := api.ListClasses(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			classes = slices.DeleteFunc(classes, func(c volumespec.Class) bool {
				return !hasPrefix(filter, "name", c.Name) || !equals(filter, "driver", string(c.Driver))
			})
			s.Report(classes)
			table := format.Classes()
			if slices.ContainsFunc(classes, func(c volumespec.Class) bool { return c.Fence != "" }) {
				table.Default += "\t{{.Fence}}"
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, format.ClassRows(classes))
		}),
	}
}
