package query

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/controller"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// SnapshotWait describes the snapshot or the restore that a task of s waits for, or returns "".
func SnapshotWait(v *state.View, s *state.Service) string {
	for op := range v.ActiveVolumeOperations() {
		if op.Change == nil || op.Change.Service != s.Spec.Name || op.Done {
			continue
		}
		if op.Type == state.OperationSnapshot {
			return "waiting for the snapshot of volume " + op.Parts[0].Ref
		}
		return "waiting for the restore of volume " + op.Parts[0].Ref
	}
	return ""
}

// SnapshotDeadline is DeployDeadline for snapshots and their restores, which take as long as the data needs.
// Such operations limit their own time.
func SnapshotDeadline(v *state.View, stack string, since, deadline time.Time) time.Time {
	if deadline.IsZero() {
		return deadline
	}
	var extension time.Duration
	for op := range v.VolumeOperations("") {
		switch {
		case op.Change == nil || op.Change.Stack != stack || op.Error != "":
		case !op.Done && op.Step != safeguard.StepHandOver:
			return time.Time{}
		case op.CreatedAt.Before(since):
		default:
			extension += op.UpdatedAt.Sub(op.CreatedAt)
		}
	}
	return deadline.Add(extension)
}

// SnapshotsAt returns the snapshots that have the data of a stack as the first change after a time has found it.
// lost are the volumes that such a change has reached, and whose snapshot is gone.
func SnapshotsAt(v *state.View, stack string, at time.Time) (snapshots []*state.VolumeSnapshot, lost []*state.PersistentVolume) {
	for s := range v.VolumeSnapshots("") {
		isFirstChange := s.Change != nil && s.Change.Stack == stack && s.Change.At.After(at) && !s.Change.PreviousAt.After(at)
		if isFirstChange && isOfStack(v, v.PersistentVolume(s.VolumeID), stack) {
			snapshots = append(snapshots, s)
		}
	}
	for service := range v.ServicesOfStack(stack) {
		for _, p := range binding.WrittenBy(v, &service.Spec) {
			hasSnapshot := slices.ContainsFunc(snapshots, func(s *state.VolumeSnapshot) bool { return s.VolumeID == p.ID })
			if Deref(p.History).ChangedAt.After(at) && !hasSnapshot && !slices.Contains(lost, p) {
				lost = append(lost, p)
			}
		}
	}
	return snapshots, lost
}

// isOfStack is false for the volume of another stack's service, on which a job has only depended. p may be nil.
func isOfStack(v *state.View, p *state.PersistentVolume, stack string) bool {
	if p == nil {
		return false
	}
	owners := binding.Owners(v, p)
	return len(owners) == 0 || slices.ContainsFunc(owners, func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] == stack })
}

// SnapshotsToRestore is SnapshotsAt for a rollback with data. It returns the names of the snapshots by volume ID.
func SnapshotsToRestore(v *state.View, stack string, revision uint64, at time.Time) (map[string]string, error) {
	snapshots, lost := SnapshotsAt(v, stack, at)
	if len(lost) > 0 {
		return nil, apierr.Precondition(`volume %s no longer has the snapshot with the data of revision %d: see "shoal volume snapshot ls %[1]s", or omit --with-data`,
			VolumeRef(v, lost[0]), revision)
	}
	if len(snapshots) == 0 {
		return nil, apierr.Precondition("%s has no snapshot from a change after revision %d: choose an earlier revision, or omit --with-data", stack, revision)
	}
	names := map[string]string{}
	for _, s := range snapshots {
		names[s.VolumeID] = s.Name
	}
	return names, nil
}

// DataTime returns a time at which the data of a stack was that of a revision.
func DataTime(v *state.View, r *state.StackRevision) time.Time {
	// Changes by hand are recorded together with the deploy that follows them.
	if next := v.StackRevision(r.Stack, r.Number+1); next != nil && next.CreatedAt.Equal(r.CreatedAt) {
		return r.CreatedAt.Add(-time.Nanosecond)
	}
	return r.CreatedAt
}

// DataRollback returns the revision that a rollback with data restores by default: the last one that worked before the
// newest snapshot of the stack. It is 0 if there is none.
func DataRollback(v *state.View, stack string) (number uint64) {
	var newest time.Time
	for s := range v.VolumeSnapshots("") {
		if s.Change != nil && s.Change.Stack == stack {
			newest = controller.Later(newest, s.Change.At)
		}
	}
	return revisionBefore(v, stack, newest)
}

func revisionBefore(v *state.View, stack string, at time.Time) (number uint64) {
	for r := range v.StackRevisions(stack) {
		if r.Outcome == stackspec.Deployed && DataTime(v, r).Before(at) {
			number = r.Number
		}
	}
	return number
}

// FailedData is what has become of the data in a change that has failed.
type FailedData struct {
	// Kept and Restored describe the snapshots, as "snapshot NAME of volume VOLUME".
	Kept, Restored []string
	// Command restores those in Kept.
	Command string
	// At is DataChange.At of the earliest of them.
	At time.Time
}

// DataOfStack returns what has become of the data since the last revision that worked before a stack's change at a time.
func DataOfStack(v *state.View, stack string, changedAt time.Time) FailedData {
	if changedAt.IsZero() {
		return FailedData{}
	}
	if r := v.StackRevision(stack, revisionBefore(v, stack, changedAt)); r != nil {
		if snapshots, lost := SnapshotsAt(v, stack, DataTime(v, r)); len(lost) == 0 {
			data := describeData(v, snapshots)
			data.Command = restoreCommand(v, r)
			return data
		}
	}
	snapshots, _ := SnapshotsAt(v, stack, changedAt.Add(-time.Nanosecond))
	return describeData(v, snapshots)
}

func restoreCommand(v *state.View, r *state.StackRevision) string {
	if Deref(v.Release(r.Stack)).OwnsStack {
		return "shoal app rollback --with-data " + r.Stack
	}
	return fmt.Sprintf("shoal rollback --with-data --to %d %s", r.Number, r.Stack)
}

// DataOfService is DataOfStack for the last update of a single service.
func DataOfService(v *state.View, s *state.Service) FailedData {
	var snapshots []*state.VolumeSnapshot
	for _, p := range binding.WrittenBy(v, &s.Spec) {
		for snapshot := range v.VolumeSnapshots(p.ID) {
			c := Deref(snapshot.Change)
			if c.Failed && c.Service == s.Spec.Name && c.At.Equal(Deref(p.History).ChangedAt) {
				snapshots = append(snapshots, snapshot)
			}
		}
	}
	return describeData(v, snapshots)
}

func describeData(v *state.View, snapshots []*state.VolumeSnapshot) (data FailedData) {
	var commands []string
	for _, s := range snapshots {
		ref := VolumeRef(v, v.PersistentVolume(s.VolumeID))
		text := "snapshot " + s.Name + " of volume " + ref
		data.At = controller.Earlier(data.At, s.Change.At)
		if s.Change.Restored {
			data.Restored = append(data.Restored, text)
			continue
		}
		data.Kept = append(data.Kept, text)
		commands = append(commands, "shoal volume snapshot restore --only "+ref+" "+s.Name)
	}
	slices.Sort(data.Kept)
	slices.Sort(data.Restored)
	data.Command = strings.Join(commands, " && ")
	return data
}

// Note returns clauses that continue the message of the failure, or "".
func (d FailedData) Note() (note string) {
	if len(d.Restored) > 0 {
		note += "; the data was restored from " + strings.Join(d.Restored, ", ") + ", and what that replaced is in the trash"
	}
	if len(d.Kept) > 0 {
		note += fmt.Sprintf("; the data was not restored: to return to %s and discard later writes, run %q", strings.Join(d.Kept, ", "), d.Command)
	}
	return note
}

// LastChangeAt returns DataChange.At of the change that a stack's rollback has undone, or else of its last deploy.
func LastChangeAt(v *state.View, s *state.Stack) time.Time {
	if s.Rollback != nil {
		return s.Rollback.ChangedAt
	}
	return Deref(v.StackRevision(s.Name, s.Revision)).CreatedAt
}

// JobsNote returns a clause that names the jobs whose work a stack's rollback has not undone, or "".
func JobsNote(s *state.Stack) string {
	if s.Rollback == nil || len(s.Rollback.Jobs) == 0 {
		return ""
	}
	return "; jobs that have run in the undone change: " + strings.Join(s.Rollback.Jobs, ", ")
}

// isStoppedByRollback reports whether no user has stopped s, which may be nil.
func isStoppedByRollback(s *state.Stack) bool {
	return s != nil && (s.Restore != nil || s.Phase == stackspec.Failed && Deref(s.Rollback).RestoreFailed)
}
