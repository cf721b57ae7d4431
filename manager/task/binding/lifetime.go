package binding

import (
	"strings"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// CanReturn reports whether the data of a volume whose name matches exists, is in the trash, or has a known backup.
// Snapshots and standby copies end with their volume.
func CanReturn(v *state.View, matches func(name string) bool) bool {
	for p := range v.PersistentVolumes("") {
		if matches(p.Name) && p.Phase != volumespec.Pending {
			return true
		}
	}
	return HasBackup(v, matches)
}

// HasBackup reports whether the cluster knows of a backup of a volume whose name matches. The volume may be gone.
func HasBackup(v *state.View, matches func(name string) bool) bool {
	for p := range v.PersistentVolumes("") {
		if matches(p.Name) && !p.BackupAt.IsZero() {
			return true
		}
	}
	for b := range v.KnownBackups() {
		name, _, _ := strings.Cut(b.Backup.Volume, "@")
		withoutReplica, _, _ := strings.CutLast(name, ".")
		if matches(name) || matches(withoutReplica) {
			return true
		}
	}
	return false
}
