package operation

import (
	"cmp"
	"time"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/manager/query"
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
func originOf(v *state.View, op *state.VolumeOperation, index int) volumerpc.Origin {
	origin := volumerpc.Origin{Cluster: v.Cluster().ID}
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
	if op.Type == typeRebuild && op.Error == "" {
		cluster := *v.Cluster()
		cluster.Rebuilding = false
		return []state.Change{state.Put(&cluster)}
	}
	isSuperseded := op.Error == state.Superseded
	isStored := op.Type == typeBackup && op.BackupID != ""
	changes := planKnown(v, op)
	for i, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		s, hasRecord := subjectOf(v, op, i)
		if p == nil {
			continue
		}
		next := *p
		next.LongPauses = pausesAfter(v, op, part, p)
		if p.Operation != op.ID && !isStored && !hasRecord && next.LongPauses == p.LongPauses {
			continue
		}
		if hasRecord && !isSuperseded {
			next.Backups = recordOutcome(s, op, backupsOf(v, op)[i], now)
		}
		if p.Operation == op.ID {
			release(&next)
		}
		if isStored {
			next.BackupAt = op.TakenAt
			next.Backups.DataID = cmp.Or(part.DataID, next.Backups.DataID)
		}
		changes = append(changes, state.Put(&next))
	}
	if s, hasRecord := subjectOf(v, op, 0); hasRecord && !isSuperseded {
		changes = append(changes, planRepositories(v, s, op, now)...)
	}
	return changes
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
	if backup.ID == r.Last.ID && backup.Check != "" {
		backup.Check = mergeChecks(r.Last.Check, backup.Check)
		r.Last.Check = backup.Check
	}
	if op.Error == "" && !backup.Check.Failed() && !backup.TakenAt.Before(r.Verified.TakenAt) {
		r.Verified = backup
	}
	if op.Damaged && backup.ID == r.Verified.ID {
		r.Verified = volumespec.Backup{}
	}
	if !op.Background && (backup.TakenAt.Before(r.Last.TakenAt) || op.Error != "" && !op.Damaged) {
		return
	}
	r.CheckedAt = now
	if op.Damaged {
		r.DamagedID = backup.ID
	}
	if op.Error == "" || op.Damaged || !r.Damaged { // only a success ends the report of damage
		r.VerifyError, r.Damaged = op.Error, op.Damaged
	}
}
