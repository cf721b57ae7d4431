package operation

import (
	"slices"
	"strings"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// backupsWith is the rest of a backup's set.
type backupsWith struct{ others []volumespec.Backup }

// setID identifies a set by its instant, which is exact to the nanosecond. It is 0 for the backup of a single volume.
type setID int64

func setOf(b volumespec.Backup) setID {
	if b.SetSize <= 1 {
		return 0
	}
	return setID(b.TakenAt.UnixNano())
}

// setSizes counts the backups that a repository has of each set.
type setSizes map[setID]int

func (s setSizes) lacksPartOf(b volumespec.Backup) bool {
	return setOf(b) != 0 && s[setOf(b)] < b.SetSize
}

// found returns b with those of backups that were captured with it.
func found(b volumespec.Backup, backups []volumespec.Backup, nodeID string) Found {
	set := &backupsWith{}
	for _, other := range backups {
		if setOf(b) != 0 && setOf(other) == setOf(b) && other.Volume != b.Volume {
			set.others = append(set.others, other)
		}
	}
	return Found{Backup: b, NodeID: nodeID, set: set}
}

// others returns the rest of the backup's set.
func (f Found) others() []volumespec.Backup { return query.Deref(f.set).others }

// isBackupOf reports whether b has the name of p.
func isBackupOf(v *state.View, b volumespec.Backup, p *state.PersistentVolume) bool {
	withoutNode := func(name string) string {
		name, _, _ = strings.Cut(name, "@")
		return name
	}
	name := withoutNode(b.Volume)
	// The name of a plain volume has the replica only while there are several copies.
	return name == withoutNode(query.BackupName(v, p)) || p.Replica == "" && slices.Contains([]string{p.Name, p.Name + "." + binding.ReplicaOf(p)}, name)
}

// memberFor returns the one among the volumes of a task that has the name of b, or nil.
func memberFor(v *state.View, members []*state.PersistentVolume, b volumespec.Backup) *state.PersistentVolume {
	if i := slices.IndexFunc(members, func(m *state.PersistentVolume) bool { return isBackupOf(v, b, m) }); i >= 0 {
		return members[i]
	}
	return nil
}

// leftOutWarning names the volumes that keep their data, although the restored ones are written together with them.
func leftOutWarning(v *state.View, op *state.VolumeOperation) string {
	if op.Type != typeRestore || op.Done || op.Step == stepStart || v.PersistentVolume(op.Parts[0].VolumeID) == nil {
		return ""
	}
	var refs []string
	for _, p := range query.TaskVolumes(v, v.PersistentVolume(op.Parts[0].VolumeID)) {
		if !op.HasVolume(p.ID) {
			refs = append(refs, query.VolumeRef(v, p))
		}
	}
	if len(refs) == 0 {
		return ""
	}
	return "the tasks of " + op.Parts[0].Ref + " also write to " + strings.Join(refs, ", ") + ", whose data is not restored and may no longer match"
}
