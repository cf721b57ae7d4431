package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// The pause after a failed backup grows between these limits, because each attempt pauses the writers.
const (
	minBackupRetry = time.Minute
	maxBackupRetry = time.Hour
)

const (
	// minStateInterval lets a series of deploys share a backup of the state.
	minStateInterval = 30 * time.Second
	// commitTime covers the time between the stamp of a change and its appearance in a view.
	commitTime = 2 * time.Second
)

// initializationTime is how long a database is given to create its files, if no check tells when it has.
const initializationTime = volumespec.FirstBackupDelay

// RunRepositories backs up the cluster's state and applies retention until ctx ends.
func (c *Controller) RunRepositories(ctx context.Context) error {
	all := func(v *state.View, dirty map[string]bool) {
		for r := range v.BackupRepositories() {
			dirty[r.Key()] = true
		}
	}
	queue := &controller.Queue{
		Store: c.config.Store, Kind: state.KindBackupRepository, Pace: controller.Every(100 * time.Millisecond),
		All: all, Plan: c.planWith((*Planner).applyRepository),
		Touched: func(v *state.View, events []state.Event, dirty map[string]bool) {
			for _, e := range events {
				switch o := e.Object().(type) {
				case *state.Service:
					if old, _ := e.Old.(*state.Service); old == nil || !updateEndedAt(v, old).Equal(updateEndedAt(v, o)) {
						all(v, dirty)
						return
					}
				case *state.BackupRepository, *state.VolumeOperation, *state.Cluster, *state.NodeStorage, *state.Node, *state.Secret, *state.Stack:
					all(v, dirty)
					return
				}
			}
		},
	}
	return queue.Run(ctx)
}

// backupsPaused reports whether the cluster's records may be outdated, as after a restore, or are those of another.
func backupsPaused(v *state.View) bool {
	return v.Cluster().Rebuilding || v.AwaitsNodes() || v.IsTrialRebuild()
}

// applyRepository is applyPolicies for a repository.
func (pl *Planner) applyRepository(name string) (due time.Time, refused *state.VolumeOperation) {
	r := pl.v.BackupRepository(name)
	if r == nil {
		return due, nil
	}
	ops := clusterOperations(pl.v, name)
	if pl.v.Cluster().Rebuilding && !slices.ContainsFunc(ops, func(op *state.VolumeOperation) bool { return op.Type == typeImages }) {
		// Tasks would fail if their images waited for the user's command.
		pl.start(&state.VolumeOperation{Type: typeImages, Background: true, Repository: &r.Spec.Repository}, nil)
	}
	pl.dropPast(ops, false)
	subject, _ := query.ClusterBackups(r)
	due, refused = pl.applyBackups(subject)
	if len(pl.changes) > 0 || r.Retention.DueAt.IsZero() || backupsPaused(pl.v) || len(operationsAt(pl.v, r.Spec.URL)) > 0 {
		return due, refused
	}
	if !query.ReplacedAt(pl.v, name).IsZero() {
		return due, nil
	}
	if retry := r.Retention.FailedAt.Add(maxRetryPause); retry.After(pl.now) {
		return controller.Earlier(due, retry), nil
	}
	pl.start(&state.VolumeOperation{Type: typePrune, Background: true, Repository: &r.Spec.Repository}, nil)
	return due, nil
}

// applyBackups plans the next change of a backup schedule; see applyPolicies.
func (pl *Planner) applyBackups(s query.BackupSubject) (due time.Time, refused *state.VolumeOperation) {
	if record := pl.currentRecord(s); record != s.Record {
		pl.putRecord(s, record)
		return due, nil
	}
	if s.Record.DueAt.IsZero() || !query.ReplacedAt(pl.v, s.Policy.To).IsZero() {
		return due, nil
	}
	for _, kind := range []string{typeVerify, typeBackup} {
		switch at := nextBackupRun(s, kind); {
		case at.IsZero() || s.Running(pl.v, kind):
		case at.After(pl.now):
			due = controller.Earlier(due, at)
		case backupsPaused(pl.v) || pl.awaitsTurn(s) || kind == typeBackup && pl.backupMustWait(s):
			due = controller.Earlier(due, pl.now.Add(recheckEvery))
		default:
			return due, pl.runScheduled(s, kind)
		}
	}
	if s.Record.Missed || s.Record.Error != "" {
		return due, nil
	}
	if at := s.OverdueAt(pl.v); at.After(pl.now) {
		return controller.Earlier(due, at), nil
	}
	s.Record.Missed = true
	pl.putRecord(s, s.Record)
	op := pl.scheduledOperation(s, typeBackup)
	op.Done, op.Error = true, "missed the run of "+s.Record.DueAt.Format(time.RFC3339)
	return due, pl.start(op, nil)
}

// awaitsTurn reports whether a default schedule waits for another backup or verification of its node's volumes.
// Each needs room for a copy of its data, and a small host must stay responsive.
func (pl *Planner) awaitsTurn(s query.BackupSubject) bool {
	if !s.IsDefault {
		return false
	}
	for op := range pl.v.ActiveVolumeOperations() {
		if len(op.Parts) == 0 || op.Type != typeBackup && op.Type != typeVerify {
			continue
		}
		if p := pl.v.PersistentVolume(op.Parts[0].VolumeID); p != nil && p.Location.NodeID == s.Volume.Location.NodeID {
			return true
		}
	}
	return false
}

// backupMustWait is mustWait for a backup, whose first run also waits for the volume's tasks.
func (pl *Planner) backupMustWait(s query.BackupSubject) bool {
	if s.Volume == nil {
		return false
	}
	if pl.mustWait(s.Volume, typeBackup) {
		return true
	}
	return s.Record.Last.ID == "" && (pl.awaitsFirstStart(s.Volume, s.Record.DueAt) || pl.mayBeInitializing(s.Volume))
}

// mayBeInitializing reports whether a new volume has a task without a check that has only just started.
func (pl *Planner) mayBeInitializing(p *state.PersistentVolume) bool {
	for t := range pl.v.TasksOfVolume(p.ID) {
		s := pl.v.Service(t.ServiceID)
		isUnchecked := query.IsLongRunning(s) && !hasCheck(pl.v, s)
		isYoung := pl.now.Sub(t.Status.At) < initializationTime
		if isUnchecked && isYoung && pl.now.Sub(p.CreatedAt) < volumespec.MaxFirstStart {
			return true
		}
	}
	return false
}

// currentRecord adjusts a record to its policy. The first backup in a repository is due at once.
func (pl *Planner) currentRecord(s query.BackupSubject) state.BackupRecord {
	record, timetable := s.Record, strings.TrimSpace(s.Policy.Schedule+" "+s.Policy.TimeZone)
	if s.Policy.Schedule == "" {
		timetable = ""
	}
	if s.Volume != nil && s.Volume.Phase == volumespec.Pending {
		return record
	}
	if cmp.Or(record.Last.Volume, s.Name) != s.Name { // it was renamed, or is a copy from the trash
		record = state.BackupRecord{}
	}
	if r := pl.v.BackupRepository(s.Policy.To); r != nil && r.Spec.URL != record.URL {
		record = state.BackupRecord{Series: record.Series, URL: r.Spec.URL, DataID: record.DataID, DrillPassed: record.DrillPassed}
	}
	if timetable != "" {
		record.Keeps = fmt.Sprint(s.Policy.Keep, s.Policy.KeepDaily, s.Policy.KeepWeekly)
	}
	switch timetable {
	case record.Timetable:
	case "":
		record.Timetable, record.DueAt, record.Missed, record.Error = "", time.Time{}, false, ""
	default:
		record.Timetable, record.Series, record.DueAt = timetable, cmp.Or(record.Series, pl.newID()), pl.now.UTC().Round(0)
		if next := s.Next(record.Last.TakenAt); record.Error == "" && !record.Missed && next.After(pl.now) {
			record.DueAt = next
		}
	}
	if isWaiting := s.Volume == nil && record.Error == "" && record.DueAt.After(pl.now); isWaiting {
		record.DueAt = controller.Earlier(record.DueAt, dueAfterDeploy(pl.v, record.Last.TakenAt))
	}
	return record
}

// dueAfterDeploy returns when to back up the state because a deploy has succeeded since its last backup, or the zero time.
// A rebuild would otherwise combine newer data with the previous release and its secrets.
func dueAfterDeploy(v *state.View, takenAt time.Time) (due time.Time) {
	deployedAt := func(at time.Time) {
		if committedBy := at.Add(commitTime); committedBy.After(takenAt) {
			due = controller.Earlier(due, controller.Later(committedBy, takenAt.Add(minStateInterval)))
		}
	}
	for s := range v.Stacks() {
		if s.Phase == stackspec.Deployed {
			deployedAt(s.UpdatedAt)
		}
	}
	for s := range v.Services() {
		deployedAt(updateEndedAt(v, s))
	}
	return due.UTC().Round(0)
}

// updateEndedAt covers "service update" and "docker stack deploy". It is zero while the service or its stack is not settled.
func updateEndedAt(v *state.View, s *state.Service) (at time.Time) {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	isStackBusy := stack != nil && stack.Phase != stackspec.Deployed
	switch {
	case s.OneOff != nil || isStackBusy:
		return at
	case s.UpdateStatus != nil:
		return query.Deref(s.UpdateStatus.CompletedAt)
	}
	return s.CreatedAt
}

// putRecord also has retention applied if its settings have changed, which may be the way out of a full repository.
func (pl *Planner) putRecord(s query.BackupSubject, record state.BackupRecord) {
	stored := pl.v.BackupRepository(s.Policy.To)
	repository := query.Deref(stored)
	if s.Record.Keeps != "" && s.Record.Keeps != record.Keeps && record.Last.ID != "" {
		repository.Retention = urgent(repository.Retention, pl.now.UTC().Round(0))
	}
	if s.Volume != nil {
		next := *s.Volume
		next.Backups = record
		pl.put(&next)
	} else {
		repository.Backups = record
	}
	if stored != nil && repository != *stored {
		pl.put(&repository)
	}
}

// nextBackupRun returns when to start a backup or a verification, or the zero time.
func nextBackupRun(s query.BackupSubject, kind string) time.Time {
	r, every := s.Record, cmp.Or(s.Policy.Verify, volumespec.DefaultVerify)
	switch {
	case kind == typeBackup && r.FailedAt.Before(r.DueAt):
		return r.DueAt
	case kind == typeBackup:
		return controller.Earlier(s.Next(r.FailedAt), r.FailedAt.Add(min(max(r.FailedAt.Sub(r.DueAt), minBackupRetry), maxBackupRetry)))
	case r.Last.ID == "":
		return time.Time{}
	case r.VerifyError != "" && r.Last.TakenAt.After(r.CheckedAt): // the new backup may be sound
		every = min(every, minBackupRetry)
	case r.VerifyError != "" && !r.Damaged:
		every = min(every, maxBackupRetry)
	}
	return r.CheckedAt.Add(every)
}

func (pl *Planner) scheduledOperation(s query.BackupSubject, kind string) *state.VolumeOperation {
	op := &state.VolumeOperation{Type: kind, Background: true, Repository: &volumespec.Repository{Name: s.Policy.To, URL: s.Record.URL}}
	if r := pl.v.BackupRepository(s.Policy.To); r != nil {
		op.Repository = &r.Spec.Repository
	}
	if s.Volume != nil {
		op.Parts = []state.VolumePart{pl.part(s.Volume)}
	}
	if kind == typeVerify {
		op.BackupID, op.TakenAt = s.Record.Last.ID, s.Record.Last.TakenAt
	}
	return op
}

// runScheduled starts a backup or a verification, or records and returns why it cannot start.
func (pl *Planner) runScheduled(s query.BackupSubject, kind string) (refused *state.VolumeOperation) {
	op := pl.scheduledOperation(s, kind)
	_, err := findRepository(pl.v, s.Policy.To) // an undeleted claim may name one that was removed
	switch {
	case err != nil || s.Volume == nil:
	case kind == typeVerify:
		err = pl.planVerify(op, s.Volume, Located{Found: knownSet(pl.v, s.Record.Last, s.Volume.Location.NodeID), Repository: *op.Repository})
	default:
		err = pl.planBackup(op, s.Volume)
	}
	if err == nil {
		pl.start(op, nil)
		return nil
	}
	op.Done, op.Error = true, err.Error()
	pl.putRecord(s, recordOutcome(s, op, backupsOf(pl.v, op)[0], pl.now.UTC().Round(0)))
	return pl.start(op, nil)
}
