package operation

import (
	"cmp"
	"time"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// subjectOf returns the subject whose record an operation belongs in, and whether there is one.
func subjectOf(v *state.View, op *state.VolumeOperation) (s query.BackupSubject, ok bool) {
	if op.Repository == nil || op.Type != typeBackup && op.Type != typeVerify && op.Type != typePrune {
		return s, false
	}
	if len(op.Parts) == 0 {
		if r := v.BackupRepository(op.Repository.Name); r != nil {
			s, _ = query.ClusterBackups(r)
		}
	} else if p := v.PersistentVolume(op.Parts[0].VolumeID); p != nil {
		s, _ = query.VolumeBackups(v, p)
	}
	return s, s.Policy.To != "" && s.Record.URL == op.Repository.URL
}

func originOf(v *state.View, op *state.VolumeOperation) volumerpc.Origin {
	origin := volumerpc.Origin{Cluster: v.Cluster().ID}
	if s, _ := subjectOf(v, op); op.Background {
		origin.Series = s.Record.Series
	}
	return origin
}

// planOutcome releases the volumes of an operation that ends, and updates the records of backups.
func planOutcome(v *state.View, op *state.VolumeOperation, now time.Time) (changes []state.Change) {
	if op.Type == typeRebuild && op.Error == "" {
		cluster := *v.Cluster()
		cluster.Rebuilding = false
		return []state.Change{state.Put(&cluster)}
	}
	stored := op.Type == typeBackup && op.BackupID != ""
	finish := func(p *state.PersistentVolume) {
		if p.Operation == op.ID {
			release(p)
		}
		if stored {
			p.BackupAt = op.TakenAt
		}
	}
	s, ok := subjectOf(v, op)
	if !ok || op.Error == state.Superseded {
		return updateVolumes(v, op, finish)
	}
	if s.Volume != nil {
		p := *s.Volume
		p.Backups = recordOutcome(s, op, now)
		finish(&p)
		changes = append(changes, state.Put(&p))
	}
	for r := range v.BackupRepositories() {
		next := *r
		if r.Spec.Name == s.Policy.To && (stored || s.Volume == nil) {
			next = *repositoryAfter(next, s, op, now)
		}
		if stored && s.Volume != nil && s.Record.Last.ID == "" && !r.Backups.DueAt.IsZero() {
			next.Backups.DueAt = now // a rebuild restores only the volumes that the state has
		}
		if next != *r {
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

func repositoryAfter(r state.BackupRepository, s query.BackupSubject, op *state.VolumeOperation, now time.Time) *state.BackupRepository {
	switch {
	case op.Type == typePrune && op.Error != "":
		r.Retention.Error, r.Retention.FailedAt = op.Error, now
	case op.Type == typePrune:
		r.Retention = state.Retention{PrunedAt: cmp.Or(op.TakenAt, r.Retention.PrunedAt)}
	case s.Volume == nil:
		r.Backups = recordOutcome(s, op, now)
	}
	if op.Type == typeBackup && op.Background && op.BackupID != "" {
		r.Retention.DueAt = cmp.Or(r.Retention.DueAt, now)
	}
	return &r
}

// recordOutcome returns the record after a backup or a verification. The user who starts one
// sees its failure, so only damage is recorded then.
func recordOutcome(s query.BackupSubject, op *state.VolumeOperation, now time.Time) state.BackupRecord {
	r, backup := s.Record, volumespec.Backup{ID: op.BackupID, Volume: s.Name, TakenAt: op.TakenAt}
	if len(op.Parts) > 0 {
		backup.Bytes = op.Parts[0].Bytes
	}
	switch {
	case op.Type == typeVerify:
		recordVerification(&r, op, backup, now)
	case backup.ID != "": // with an error if the state was stored, but not all images
		r.Last, r.Error, r.FailedAt, r.Missed = backup, op.Error, time.Time{}, false
		if !r.DueAt.After(op.CreatedAt) {
			r.DueAt = s.Next(now)
		}
	case op.Background:
		r.Error, r.FailedAt = op.Error, now
	}
	return r
}

func recordVerification(r *state.BackupRecord, op *state.VolumeOperation, backup volumespec.Backup, now time.Time) {
	if op.Error == "" && !backup.TakenAt.Before(r.Verified.TakenAt) {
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
