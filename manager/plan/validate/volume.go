package validate

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/text/constraint"
)

// Limits of claims and classes.
const (
	maxVolumeName      = 200
	maxVolumeSize      = 1 << 60
	maxKeptSnapshots   = 1000
	minSnapshotPeriod  = 10 * time.Second
	minStandbyPeriod   = 15 * time.Second
	maxQuiesceDuration = time.Hour
)

// VolumeName checks the name of a volume, claim, class or snapshot.
func VolumeName(field, name string) error {
	if !isVolumeName(name) || len(name) > maxVolumeName {
		return apierr.Invalid("invalid %s %q: use 2 to %d letters, digits, '_', '.' and '-', starting with a letter or digit", field, name, maxVolumeName)
	}
	return nil
}

// VolumeSize checks a size in bytes, where 0 means none.
func VolumeSize(size int64) error {
	if size < 0 || size > maxVolumeSize {
		return apierr.Invalid("invalid size %d: use 0 to %d bytes", size, int64(maxVolumeSize))
	}
	return nil
}

// OnNodeLoss checks the policy of a claim, a mount or the cluster.
func OnNodeLoss(policy string) error {
	return oneOf("on_node_loss", policy, volumespec.Wait, volumespec.Empty)
}

// oneOf accepts the allowed values and "".
func oneOf[T ~string](field string, value T, allowed ...T) error {
	if value != "" && !slices.Contains(allowed, value) {
		return apierr.Invalid("invalid %s %q: allowed values are %q", field, value, allowed)
	}
	return nil
}

// Claim checks a claim and fills in the defaults that do not depend on the cluster.
func Claim(c *volumespec.Claim) error {
	c.Access, c.Per = cmp.Or(c.Access, volumespec.SingleNode), cmp.Or(c.Per, volumespec.PerService)
	return errors.Join(
		VolumeName("volume name", c.Name), apierr.At("Size", VolumeSize(c.Size)),
		apierr.At("OnNodeLoss", OnNodeLoss(c.OnNodeLoss)), apierr.At("Owner", checkOwner(c.Owner)),
		apierr.At("Access", oneOf("access", c.Access,
			volumespec.SingleWriter, volumespec.SingleNode, volumespec.OneWriter, volumespec.Many, volumespec.ReadOnly)),
		apierr.At("Per", oneOf("per", c.Per, volumespec.PerService, volumespec.PerReplica)),
		apierr.At("OnScaleDown", oneOf("on_scale_down", c.OnScaleDown, volumespec.Keep, volumespec.Delete)),
		apierr.At("OnDelete", oneOf("on_delete", c.OnDelete, volumespec.Keep, volumespec.Delete)),
		oneOf("availability", c.Availability, volumespec.Active, volumespec.Pause, volumespec.Drain),
		checkPolicies(c), apierr.At("Failover", checkFailover(c)),
		apierr.At("Backup", checkBackup(c.Backup)), apierr.At("Topology", checkTopology(c.Topology)),
	)
}

func checkOwner(owner string) error {
	if owner == "" {
		return nil
	}
	for _, part := range strings.SplitN(owner, ":", 2) {
		if _, err := strconv.ParseUint(part, 10, 31); err != nil {
			return apierr.Invalid("invalid owner %q: use numeric IDs, as UID or UID:GID", owner)
		}
	}
	return nil
}

func checkPolicies(c *volumespec.Claim) error {
	s, q := c.Snapshots, c.Quiesce
	switch {
	case c.OnScaleDown == volumespec.Delete && c.Per != volumespec.PerReplica:
		return apierr.At("OnScaleDown", apierr.Invalid("on_scale_down: delete requires per: replica"))
	case s != nil && s.Every < minSnapshotPeriod:
		return apierr.At("Snapshots", apierr.Invalid("invalid snapshots.every %s: use at least %s", s.Every, minSnapshotPeriod))
	case s != nil && (min(s.Keep, s.KeepDaily) < 0 || max(s.Keep, s.KeepDaily) > maxKeptSnapshots || s.Keep+s.KeepDaily == 0):
		return apierr.At("Snapshots", apierr.Invalid(
			"invalid snapshots.keep or keep_daily: set at least one, to a number from 1 to %d", maxKeptSnapshots))
	case c.Standby != nil && c.Standby.Every < minStandbyPeriod:
		return apierr.At("Standby", apierr.Invalid("invalid standby.every %s: use at least %s", c.Standby.Every, minStandbyPeriod))
	case q != nil && (min(q.Timeout, q.PauseTimeout) < 0 || max(q.Timeout, q.PauseTimeout) > maxQuiesceDuration):
		return apierr.At("Quiesce", apierr.Invalid("invalid quiesce.timeout or pause_timeout: use at most %s", maxQuiesceDuration))
	}
	return nil
}

// VolumeClass checks a class and fills in its defaults.
func VolumeClass(c *volumespec.Class) error {
	c.Driver, c.Reclaim = cmp.Or(c.Driver, volumespec.Directory), cmp.Or(c.Reclaim, volumespec.ReclaimKeep)
	if _, err := constraint.Parse(c.Constraints); err != nil {
		return apierr.Invalid("invalid constraint: %v", err)
	}
	if c.TrashTime < 0 {
		return apierr.Invalid("invalid trash time %s: must not be negative", c.TrashTime)
	}
	return errors.Join(
		VolumeName("class name", c.Name), checkStorage(&c.Storage), checkFence(c), checkDiskClass(c),
		oneOf("driver", c.Driver, volumespec.Directory, volumespec.XFS, volumespec.Shared, volumespec.NFS, volumespec.Plugin, volumespec.CSI),
		oneOf("reclaim", c.Reclaim, volumespec.ReclaimKeep, volumespec.ReclaimTrash, volumespec.ReclaimDelete),
	)
}

var nfsServer = regexp.MustCompile(`^[\w:][\w.:-]*$`)

func checkStorage(s *volumespec.Storage) (err error) {
	nfs := s.Driver == volumespec.NFS
	plugin := s.Driver == volumespec.Plugin || s.Driver == volumespec.CSI
	switch {
	case nfs != (s.Server != ""):
		return apierr.Invalid("server is required for driver nfs, and not allowed for others")
	case nfs && !nfsServer.MatchString(s.Server):
		return apierr.Invalid("invalid server %q: use a hostname or an IP address", s.Server)
	case plugin != (s.Plugin != ""):
		return apierr.Invalid("plugin is required for the drivers plugin and csi, and not allowed for others")
	case len(s.Options) > 0 && !nfs && !plugin:
		return apierr.Invalid("options are allowed only for the drivers nfs, plugin and csi")
	case plugin && s.Path != "":
		return apierr.Invalid("path is not allowed for driver %s", s.Driver)
	case s.Path == "" && (nfs || s.Traits().HostMounted):
		return apierr.Invalid("path is required for driver %s", s.Driver)
	case s.Path != "" && (!nfs || s.Path != "/"):
		s.Path, err = VolumePath(s.Path)
	}
	return err
}

// VolumePath checks and cleans a directory on a node.
func VolumePath(dir string) (string, error) {
	clean := path.Clean(dir)
	if !path.IsAbs(dir) || clean == "/" || slices.Contains(strings.Split(dir, "/"), "..") || strings.ContainsAny(dir, "\x00\n") {
		return dir, apierr.Invalid("invalid path %q: use an absolute directory other than /, without ..", dir)
	}
	return clean, nil
}

// checkVolumeLabels checks the labels with which a plain volume sets its policies.
func checkVolumeLabels(o *mount.VolumeOptions) error {
	if o == nil {
		return nil
	}
	for _, label := range []string{volumespec.LabelShareable, volumespec.LabelBackup, volumespec.LabelSnapshot} {
		value, isSet := o.Labels[label]
		if _, err := strconv.ParseBool(value); isSet && err != nil {
			return apierr.Invalid("invalid volume label %s=%q: use true or false", label, value)
		}
	}
	return oneOf("volume label "+volumespec.LabelOnNodeLoss, o.Labels[volumespec.LabelOnNodeLoss], volumespec.Wait, volumespec.Empty)
}
