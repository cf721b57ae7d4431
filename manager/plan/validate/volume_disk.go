package validate

import (
	"slices"
	"strings"
	"unicode"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

const (
	// maxDiskMapBytes is the CSI specification's limit for a map, and for the mount options.
	maxDiskMapBytes = 4096
	maxDiskIDBytes  = 1024
	maxTopologies   = 64
)

var fsTypePattern = lazyregexp.New(`^[a-z0-9._-]{0,32}$`)

func checkDiskClass(c *volumespec.Class) error {
	hasSettings := c.Secret != "" || c.FSType != "" || len(c.MountOptions) > 0 || c.SnapshotClass != ""
	switch {
	case !c.Traits().Attachable && hasSettings:
		return apierr.Invalid("secret, fs type, mount options and snapshot class are allowed only for driver csi")
	case !c.Traits().Attachable:
		return nil
	case !fsTypePattern.MatchString(c.FSType):
		return apierr.Invalid("invalid fs type %.100q: use a name such as ext4 or xfs", c.FSType)
	case slices.Contains(c.MountOptions, "") || len(strings.Join(c.MountOptions, "")) > maxDiskMapBytes:
		return apierr.Invalid("invalid mount options: use names such as noatime, and at most %d bytes", maxDiskMapBytes)
	}
	for key := range c.Options {
		if strings.EqualFold(key, "subDir") { // of the NFS and SMB drivers
			return apierr.Invalid("option %s would put all volumes in one directory, which the removal of any deletes: add it to the path of the share", key)
		}
		// Kubernetes consumes these itself. A driver would ignore them, and leave a disk unencrypted.
		name, isReserved := strings.CutPrefix(key, "csi.storage.k8s.io/")
		if isReserved && (name == "fstype" || strings.Contains(name, "-secret-")) {
			return apierr.Invalid("option %.100s has no effect outside Kubernetes: use --fs-type or --secret", key)
		}
	}
	return checkDiskMap("options", c.Options)
}

func checkDiskMap(field string, pairs map[string]string) error {
	size := 0
	for key, value := range pairs {
		size += len(key) + len(value)
	}
	if _, hasEmptyKey := pairs[""]; hasEmptyKey || size > maxDiskMapBytes {
		return apierr.Invalid("invalid %s: use KEY=VALUE pairs of at most %d bytes in all", field, maxDiskMapBytes)
	}
	return nil
}

func checkTopology(t *volumespec.Topology) error {
	if t == nil {
		return nil
	}
	domains := slices.Concat(t.Requisite, t.Preferred)
	if len(domains) > maxTopologies {
		return apierr.Invalid("invalid topology: use at most %d entries", maxTopologies)
	}
	for _, segments := range domains {
		if len(segments) == 0 {
			return apierr.Invalid("invalid topology: each entry needs a KEY=VALUE pair")
		}
		if err := checkDiskMap("topology", segments); err != nil {
			return err
		}
	}
	return nil
}

// RegisteredDisk checks the fields of a registration that differ for a CSI class.
func RegisteredDisk(r volumespec.Register) error {
	switch {
	case r.Path == "" || len(r.Path) > maxDiskIDBytes || strings.ContainsFunc(r.Path, unicode.IsControl):
		return apierr.Invalid("invalid disk ID %.100q: use the ID that the storage provider shows", r.Path)
	case r.Node != "":
		return apierr.Invalid("node is not allowed for a disk, which is attached where its task runs")
	case r.Disk == nil:
		return nil
	}
	if err := checkDiskMap("context", r.Disk.Context); err != nil {
		return err
	}
	return checkTopology(&volumespec.Topology{Requisite: r.Disk.Topology})
}
