package operation

import (
	"cmp"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// subjectOf returns the subject whose record a part of an operation belongs in, and whether there is one.
// An operation without parts has the cluster's state at index 0.
func subjectOf(v *state.View, op *state.VolumeOperation, index int) (s query.BackupSubject, ok bool) {
	if op.Repository == nil || op.Type != typeBackup && op.Type != typeVerify && op.Type != typePrune {
		return s, false
	}
	if len(op.Parts) == 0 {
		if r := v.BackupRepository(op.Repository.Name); r != nil {
			s, _ = query.ClusterBackups(r)
		}
	} else if p := v.PersistentVolume(op.Parts[index].VolumeID); p != nil {
		s, _ = query.VolumeBackups(v, p)
	}
	isOfRepository := s.Policy.To != "" && s.Record.URL == op.Repository.URL
	if index == 0 || !op.Background {
		return s, isOfRepository
	}
	// The runs of a more frequent schedule would use up the backups that this one keeps.
	first, _ := subjectOf(v, op, 0)
	return s, isOfRepository && s.Record.Timetable == first.Record.Timetable
}

// originOf gives a volume that the schedule only takes along the series of the first part.
func originOf(v *state.View, op *state.VolumeOperation, index int, g volumerpc.Generation) volumerpc.Origin {
	origin := volumerpc.Origin{Cluster: g.Tag()}
	s, isOwn := subjectOf(v, op, index)
	if !isOwn {
		s, _ = subjectOf(v, op, 0)
	}
	if op.Background {
		origin.Series = s.Record.Series
	}
	return origin
}

// planOutcome releases the volumes of an operation that ends, and updates the records of backups.
func planOutcome(v *state.View, op *state.VolumeOperation, now time.Time) []state.Change {
	if op.Type == typeRebuild {
		return planRebuildEnd(v, op)
	}
	changes := append(planKnown(v, op), planReplacedFiles(v, op, now)...)
	for i := range op.Parts {
		changes = append(changes, planVolumeOutcome(v, op, i, now)...)
	}
	if s, hasRecord := subjectOf(v, op, 0); hasRecord && op.Error != state.Superseded {
		changes = append(changes, planRepositories(v, s, op, now)...)
	}
	return changes
}

// planVolumeOutcome is planOutcome for the volume of one part.
func planVolumeOutcome(v *state.View, op *state.VolumeOperation, index int, now time.Time) []state.Change {
	part := op.Parts[index]
	p := v.PersistentVolume(part.VolumeID)
	if p == nil {
		return nil
	}
	isStored := op.Type == typeBackup && op.BackupID != ""
	s, hasRecord := subjectOf(v, op, index)
	next := *p
	next.LongPauses = pausesAfter(op, part, p)
	next.History = historyAfter(op, p)
	if hasRecord && op.Error != state.Superseded {
		next.Backups = recordOutcome(s, op, backupsOf(v, op)[index], now)
	}
	if hasRecord && isStored {
		next.Backups.LargerID, next.Backups.LargerBytes = largerBackup(s.Record, part.Bytes, op.Background)
	}
	if op.Check == volumespec.CheckStarted {
		next.Backups.DrillPassed = true
	}
	isUnchanged := next.LongPauses == p.LongPauses && next.Backups == p.Backups
	if p.Operation != op.ID && !isStored && isUnchanged {
		return nil
	}
	if p.Operation == op.ID {
		release(&next)
	}
	if isStored {
		next.BackupAt = op.TakenAt
		next.Backups.DataID = cmp.Or(part.DataID, next.Backups.DataID)
	}
	return []state.Change{state.Put(&next)}
}

// minLostBytes keeps a volume with a few small files, whose sizes vary widely, from being reported.
const minLostBytes = 64 << 10

// largerBackup returns the backup that a new one is far smaller than, if any. Further scheduled
// backups of that size bring no data back, so only a manual one accepts it.
func largerBackup(r state.BackupRecord, newBytes int64, isScheduled bool) (id string, bytes int64) {
	id, bytes = r.Last.ID, r.Last.Bytes
	if isScheduled && r.LargerID != "" {
		id, bytes = r.LargerID, r.LargerBytes
	}
	if !isFarLarger(bytes, newBytes) || bytes-newBytes < minLostBytes {
		return "", 0
	}
	return id, bytes
}

func planRepositories(v *state.View, s query.BackupSubject, op *state.VolumeOperation, now time.Time) (changes []state.Change) {
	isFirstOfVolume := op.Type == typeBackup && op.BackupID != "" && s.Volume != nil && s.Record.Last.ID == ""
	for r := range v.BackupRepositories() {
		next := *r
		if r.Spec.Name == s.Policy.To {
			next.Retention = retentionAfter(r.Retention, op, now)
		}
		if r.Spec.Name == s.Policy.To && s.Volume == nil && op.Type != typePrune {
			next.Backups = recordOutcome(s, op, backupsOf(v, op)[0], now)
		}
		if isFirstOfVolume && !r.Backups.DueAt.IsZero() {
			next.Backups.DueAt = now // a rebuild restores only the volumes that the state has
		}
		if next != *r {
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

func retentionAfter(r state.Retention, op *state.VolumeOperation, now time.Time) state.Retention {
	switch {
	case op.Type == typePrune && op.Error != "":
		r.Error = op.Error
		r.FailedAt = now
	case op.Type == typePrune:
		return state.Retention{PrunedAt: cmp.Or(op.TakenAt, r.PrunedAt)}
	case op.RepositoryFull:
		return urgent(r, now)
	case op.Type == typeBackup && op.Background && op.BackupID != "":
		r.DueAt = cmp.Or(r.DueAt, now)
	}
	return r
}

func urgent(r state.Retention, now time.Time) state.Retention {
	r.DueAt = cmp.Or(r.DueAt, now)
	r.Urgent = true
	return r
}

// recordOutcome returns the record after a backup or a verification. The user who starts one
// sees its failure, so only damage is recorded then.
func recordOutcome(s query.BackupSubject, op *state.VolumeOperation, backup volumespec.Backup, now time.Time) state.BackupRecord {
	r := s.Record
	backup.Volume = s.Name
	switch {
	case op.Type == typeVerify:
		recordVerification(&r, op, backup, now)
	case op.BackupID != "": // with an error if the state was stored, but not all images
		r.Last, r.Error, r.FailedAt, r.Missed = backup, op.Error, time.Time{}, false
		if !r.DueAt.After(op.CreatedAt) {
			r.DueAt = s.Next(now)
		}
		if op.CheckError != "" && !r.Damaged {
			r.VerifyError = op.CheckError
			r.CheckedAt = now
		}
	case op.Background:
		r.Error, r.FailedAt = op.Error, now
	}
	return r
}

func recordVerification(r *state.BackupRecord, op *state.VolumeOperation, backup volumespec.Backup, now time.Time) {
	failure := op.Error
	if op.Check == volumespec.CheckNeverStarted { // the backup has passed every check that can judge it
		failure = ""
	}
	if backup.ID == r.Last.ID && backup.Check != "" {
		backup.Check = mergeChecks(r.Last.Check, backup.Check)
		r.Last.Check = backup.Check
	}
	if failure == "" && !backup.Check.Failed() && !backup.TakenAt.Before(r.Verified.TakenAt) {
		r.Verified = backup
	}
	if op.Damaged && backup.ID == r.Verified.ID {
		r.Verified = volumespec.Backup{}
	}
	if !op.Background && (backup.TakenAt.Before(r.Last.TakenAt) || failure != "" && !op.Damaged) {
		return
	}
	r.CheckedAt = now
	if op.Damaged {
		r.DamagedID = backup.ID
	}
	if failure == "" || op.Damaged || !r.Damaged { // only a success ends the report of damage
		r.VerifyError = failure
		r.Damaged = op.Damaged
	}
}
