package volume

import (
	"cmp"
	"errors"
	"time"

	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/load/option"
)

// claimFlags are the flags of create and update. Only those given change a claim.
type claimFlags struct {
	*command.Flags
	given           volumespec.Claim
	labels          pairs
	scope, sharing  string
	snapshotEvery   time.Duration
	keep, keepDaily int64
	standby         volumespec.Standby
	failover        volumespec.Failover
	quiesce         volumespec.Quiesce
	topology        volumespec.Topology
	pre, post       string
	applyBackup     func(*volumespec.Claim) error
}

func newClaimFlags() *claimFlags {
	f := &claimFlags{Flags: &command.Flags{}}
	c := &f.given
	f.applyBackup = backupFlags(f.Flags)
	f.Func(option.Setter(&c.Size, option.VolumeSize), "bytes", "size", "Space to reserve, in binary units such as 20G; the xfs driver enforces it")
	f.Func(option.Setter(&c.Access, volumespec.ParseAccess), "string", "access", "Access mode; the aliases rwop, rwo, rwx and rox work too").
		Words = []string{"single-writer", "node", "one-writer", "many", "read-only"}
	f.Choice(&f.scope, "scope", "Docker's form of --access, with --sharing", "single", "multi")
	f.Choice(&f.sharing, "sharing", "Docker's form of --access, with --scope", "none", "readonly", "onewriter", "all")
	f.Func(func(s string) (err error) {
		if s != "" { // an empty value removes the owner
			c.Owner, err = option.Owner(s)
		}
		return err
	}, "string", "owner", "Owner of a new volume's root directory (format: UID[:GID])")
	f.Choice(&c.OnNodeLoss, "on-node-loss", "What a task does when the volume's node is unavailable", volumespec.Wait, volumespec.Empty, "default")
	f.Choice(&c.OnScaleDown, "on-scale-down", "What happens to the volume of a removed replica", volumespec.Keep, volumespec.Delete)
	f.Choice(&c.OnDelete, "on-delete", "What happens to the claim when its last service is removed", volumespec.Keep, volumespec.Delete)
	f.Text(&c.Group, "group", "Group, for mounts with type=cluster,source=group:NAME")
	f.Choice(&c.Availability, "availability", "Whether tasks may use the volume", volumespec.Active, volumespec.Pause, volumespec.Drain)

	const maxKeep = 1000
	f.Func(option.Setter(&f.snapshotEvery, option.LongDuration), "duration", "snapshot-every", "Take a snapshot at this interval; 0 removes the schedule")
	f.Add(&command.Integer{P: &f.keep, Max: maxKeep}, "int", "snapshot-keep", "Number of scheduled snapshots to keep")
	f.Add(&command.Integer{P: &f.keepDaily, Max: maxKeep}, "int", "snapshot-keep-daily", "Also keep the last scheduled snapshot of this many days")
	f.Func(option.Setter(&f.standby.Every, option.LongDuration), "duration", "standby-every", "Refresh a standby copy on another node at this interval; 0 removes it")
	f.Text(&f.standby.Node, "standby-node", "Node for the standby copy")
	f.addFailover()
	f.addTopology()
	f.Text(&f.pre, "quiesce-pre", "Command to run with sh -c in each writing container before a snapshot")
	f.Text(&f.post, "quiesce-post", "Command to run with sh -c in each writing container after a snapshot")
	f.Func(option.Setter(&f.quiesce.Timeout, option.LongDuration), "duration", "quiesce-timeout", "Time limit of each quiesce command").Def("30s")
	f.Func(option.Setter(&f.quiesce.PauseTimeout, option.LongDuration), "duration", "quiesce-pause-timeout", "Longest time that a snapshot may pause containers").Def("1m")
	return f
}

// set copies a value if its flag was given.
func set[T any](f *command.Flags, name string, to *T, value T) {
	if f.Changed(name) {
		*to = value
	}
}

func (f *claimFlags) applyTo(c *volumespec.Claim) error {
	set(f.Flags, "size", &c.Size, f.given.Size)
	set(f.Flags, "class", &c.Class, f.given.Class)
	set(f.Flags, "per", &c.Per, f.given.Per)
	set(f.Flags, "owner", &c.Owner, f.given.Owner)
	set(f.Flags, "on-node-loss", &c.OnNodeLoss, f.given.OnNodeLoss)
	set(f.Flags, "on-scale-down", &c.OnScaleDown, f.given.OnScaleDown)
	set(f.Flags, "on-delete", &c.OnDelete, f.given.OnDelete)
	set(f.Flags, "group", &c.Group, f.given.Group)
	set(f.Flags, "availability", &c.Availability, f.given.Availability)
	if c.OnNodeLoss == "default" {
		c.OnNodeLoss = ""
	}
	c.Labels = f.labels.applyTo(c.Labels)
	f.applyQuiesce(c)
	f.applyTopology(c)
	return errors.Join(f.applyAccess(c), f.applySchedule(c), f.applyStandby(c), f.applyFailover(c), f.applyBackup(c))
}

func (f *claimFlags) applyAccess(c *volumespec.Claim) (err error) {
	if !f.Changed("scope", "sharing") {
		set(f.Flags, "access", &c.Access, f.given.Access)
		return nil
	}
	if f.Changed("access") {
		return errors.New("--access cannot be combined with --scope or --sharing")
	}
	var scope, sharing string
	if c.Access != "" {
		scope, sharing = c.Access.Docker()
	}
	c.Access, err = volumespec.DockerAccess(cmp.Or(f.scope, scope), cmp.Or(f.sharing, sharing))
	return err
}

func (f *claimFlags) applySchedule(c *volumespec.Claim) error {
	s := cmp.Or(c.Snapshots, &volumespec.Schedule{})
	set(f.Flags, "snapshot-every", &s.Every, f.snapshotEvery)
	set(f.Flags, "snapshot-keep", &s.Keep, int(f.keep))
	set(f.Flags, "snapshot-keep-daily", &s.KeepDaily, int(f.keepDaily))
	if c.Snapshots = s; s.Every > 0 {
		return nil
	}
	if c.Snapshots = nil; f.Changed("snapshot-keep", "snapshot-keep-daily") {
		return errors.New("--snapshot-keep and --snapshot-keep-daily require --snapshot-every")
	}
	return nil
}

func (f *claimFlags) applyStandby(c *volumespec.Claim) error {
	s := cmp.Or(c.Standby, &volumespec.Standby{})
	set(f.Flags, "standby-every", &s.Every, f.standby.Every)
	set(f.Flags, "standby-node", &s.Node, f.standby.Node)
	if c.Standby = s; s.Every > 0 {
		return nil
	}
	if c.Standby = nil; f.Changed("standby-node") {
		return errors.New("--standby-node requires --standby-every")
	}
	return nil
}

func (f *claimFlags) applyQuiesce(c *volumespec.Claim) {
	q := cmp.Or(c.Quiesce, &volumespec.Quiesce{})
	set(f.Flags, "quiesce-pre", &q.Pre, option.ShellCommand(f.pre))
	set(f.Flags, "quiesce-post", &q.Post, option.ShellCommand(f.post))
	set(f.Flags, "quiesce-timeout", &q.Timeout, f.quiesce.Timeout)
	set(f.Flags, "quiesce-pause-timeout", &q.PauseTimeout, f.quiesce.PauseTimeout)
	if c.Quiesce = q; len(q.Pre)+len(q.Post) == 0 && q.Timeout == 0 && q.PauseTimeout == 0 {
		c.Quiesce = nil
	}
}
