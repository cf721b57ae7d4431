package operation

import (
	"cmp"
	"slices"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxKnownBackups limits the records of a repository without retention, which removes the others.
const maxKnownBackups = 1000

// backupsOf returns the backups that an operation has stored or verified, in the order of its parts.
func backupsOf(v *state.View, op *state.VolumeOperation) (backups []volumespec.Backup) {
	if len(op.Parts) == 0 {
		return []volumespec.Backup{{ID: op.BackupID, Volume: volumespec.ClusterState, TakenAt: op.TakenAt, Check: op.Check}}
	}
	for _, part := range op.Parts {
		b := volumespec.Backup{ID: cmp.Or(part.BackupID, op.BackupID), Volume: part.Ref, TakenAt: op.TakenAt, Bytes: part.Bytes, Check: op.Check, Live: op.Live}
		if p := v.PersistentVolume(part.VolumeID); p != nil {
			b.Volume = query.BackupName(v, p)
		}
		if len(op.Parts) > 1 {
			b.SetSize = len(op.Parts)
		}
		backups = append(backups, b)
	}
	return backups
}

// planKnown records what a backup or a verification that ends has found out.
func planKnown(v *state.View, op *state.VolumeOperation) (changes []state.Change) {
	isAboutBackup := op.Type == typeBackup || op.Type == typeVerify
	if !isAboutBackup || op.BackupID == "" {
		return nil
	}
	for _, b := range backupsOf(v, op) {
		b.Check = mergeChecks(query.Deref(v.KnownBackup(b.ID)).Backup.Check, cmp.Or(b.Check, volumespec.CheckImpossible))
		changes = append(changes, state.Put(&state.KnownBackup{Backup: b, URL: op.Repository.URL}))
	}
	if op.Type == typeVerify || storedAt(v, op.Repository.URL) != nil {
		return changes
	}
	known := knownAt(v, op.Repository.URL)
	slices.SortFunc(known, func(a, b *state.KnownBackup) int { return b.CreatedAt.Compare(a.CreatedAt) })
	for _, old := range known[min(len(known), maxKnownBackups):] {
		changes = append(changes, state.Delete(state.KindKnownBackup, old.Key()))
	}
	return changes
}

func knownAt(v *state.View, url string) []*state.KnownBackup {
	key := repositoryKey(url)
	return slices.DeleteFunc(slices.Collect(v.KnownBackups()), func(b *state.KnownBackup) bool { return b.URL != url && repositoryKey(b.URL) != key })
}

// depth orders checks by how far they go.
func depth(c volumespec.BackupCheck) int {
	switch c {
	case volumespec.CheckReadBack, volumespec.CheckDamaged:
		return 1
	case volumespec.CheckCommandPassed, volumespec.CheckCommandFailed:
		return 2
	case volumespec.CheckStarted, volumespec.CheckStartFailed, volumespec.CheckNeverStarted:
		return 3
	default:
		return 0
	}
}

// mergeChecks keeps an earlier result, unless the later check has failed or has gone at least as far.
func mergeChecks(earlier, later volumespec.BackupCheck) volumespec.BackupCheck {
	if later.Failed() || depth(later) >= depth(earlier) {
		return later
	}
	return earlier
}

// knownSet returns a backup of the cluster's records, with the rest of its set.
func knownSet(v *state.View, b volumespec.Backup, nodeID string) Found {
	var backups []volumespec.Backup
	for known := range v.KnownBackups() {
		backups = append(backups, known.Backup)
	}
	return found(b, backups, nodeID)
}

// annotate adds to the backups of a repository, which are sorted oldest first, what the cluster knows and what they say of each other.
func annotate(v *state.View, backups []volumespec.Backup) {
	recorded := map[string]volumespec.BackupCheck{} // below LevelBackupSets, only the schedules have records
	for _, s := range query.BackupSubjects(v) {
		recorded[s.Record.DamagedID] = volumespec.CheckDamaged
		recorded[s.Record.Verified.ID] = volumespec.CheckReadBack
	}
	sizes := setSizes{}
	byName := map[string][]*volumespec.Backup{}
	for i := range backups {
		b := &backups[i]
		b.Check = cmp.Or(query.Deref(v.KnownBackup(b.ID)).Backup.Check, recorded[b.ID])
		sizes[setOf(*b)]++
		if b.Volume != volumespec.ClusterState && !b.Unreadable && !b.Diverged {
			key := b.Cluster + "/" + lookupName(b.Volume)
			byName[key] = append(byName[key], b)
		}
	}
	for i, b := range backups {
		backups[i].Incomplete = sizes.lacksPartOf(b)
	}
	for _, namesakes := range byName {
		markEarlier(v, namesakes)
	}
}

// markEarlier marks the backups of the volumes that had a name before the one with its newest backup.
func markEarlier(v *state.View, namesakes []*volumespec.Backup) {
	newest := namesakes[len(namesakes)-1]
	isCurrent := map[string]bool{}
	matches := func(b *volumespec.Backup) bool {
		return isCurrent[b.ID] || isCurrent[b.DataID] || isCurrent[b.ScheduleID]
	}
	for _, b := range slices.Backward(namesakes) {
		if b == newest || matches(b) {
			isCurrent[b.ID] = true
			isCurrent[b.DataID] = b.DataID != ""
			isCurrent[b.ScheduleID] = b.ScheduleID != ""
		}
	}
	p, _ := query.FindVolume(v, newest.Volume) // without it, only the backups tell
	for _, b := range namesakes {
		if matches(b) {
			return
		}
		hasIdentity := b.DataID != "" || b.ScheduleID != ""
		isComparable := b.DataID != "" && newest.DataID != "" || b.ScheduleID != "" && newest.ScheduleID != ""
		precedesVolume := p != nil && b.TakenAt.Before(p.CreatedAt) && !newest.TakenAt.Before(p.CreatedAt)
		b.Earlier = hasIdentity && isComparable || precedesVolume
	}
}

// identityOf returns the DataID with which a volume continues the backups up to b.
func identityOf(b volumespec.Backup) string { return cmp.Or(b.DataID, b.ScheduleID, b.ID) }
