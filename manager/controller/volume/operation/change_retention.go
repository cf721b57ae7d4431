package operation

import (
	"slices"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// A volume keeps this many snapshots before changes that have not failed, for at most this long.
const (
	keptChanges    = appspec.MaxSnapshots
	changeLifetime = 7 * 24 * time.Hour
)

// expiring returns the snapshots of a volume before changes that have not failed, newest first.
func expiring(v *state.View, volumeID string) []*state.VolumeSnapshot {
	all := slices.DeleteFunc(slices.Collect(v.VolumeSnapshots(volumeID)), func(s *state.VolumeSnapshot) bool { return !expires(s) })
	slices.SortFunc(all, func(a, b *state.VolumeSnapshot) int { return b.Change.At.Compare(a.Change.At) })
	return all
}

func expires(s *state.VolumeSnapshot) bool { return s.Change != nil && !s.Change.Failed }

// applyHistory starts the record of p, keeps the snapshots before failed changes, and discards those
// that have expired. It returns when to plan again.
func (pl *Planner) applyHistory(p *state.PersistentVolume) (due time.Time) {
	if p.History == nil && p.Live() {
		next := *p
		if next.History = safeguard.FirstHistory(pl.v, p, pl.now); next.History != nil {
			pl.put(&next)
		}
		return due
	}
	for age, s := range expiring(pl.v, p.ID) {
		expiresAt := s.CreatedAt.Add(changeLifetime)
		switch {
		case hasFailed(pl.v, p, s.Change, pl.now):
			next := *s
			next.Change = new(*s.Change)
			next.Change.Failed = true
			pl.put(&next)
		case age < keptChanges && pl.now.Before(expiresAt):
			due = controller.Earlier(due, expiresAt)
		case readerOf(pl.v, s) != nil:
			due = controller.Earlier(due, pl.now.Add(recheckEvery))
		default:
			pl.changes = append(pl.changes, discardSnapshot(s, p.Name)...)
		}
	}
	return due
}

// hasFailed reports whether the deploy or the update that has followed a snapshot of p is known to have failed.
func hasFailed(v *state.View, p *state.PersistentVolume, change *state.DataChange, now time.Time) bool {
	if op := query.Deref(v.Release(change.Stack)).Operation; op.StartedAt.Equal(change.At) && op.Error != "" {
		return true
	}
	for r := range v.StackRevisions(change.Stack) {
		if r.CreatedAt.Equal(change.At) && (r.Outcome == stackspec.Failed || r.Outcome == stackspec.RolledBack) {
			return true
		}
	}
	s := v.ServiceByName(change.Service)
	if s == nil || !query.Deref(p.History).ChangedAt.Equal(change.At) {
		return false
	}
	if change.IsJob {
		progress, _ := query.Judge(v, s, now)
		return progress.Failed
	}
	verdict := v.VerdictOf(s)
	isRolledBack := query.Deref(v.Revision(s.ID, s.Revision)).RollbackTo != 0
	return isRolledBack || query.UpdateFailed(s) != "" || verdict.Is(api.VerdictFailed) || verdict.Is(api.VerdictRegressed)
}

// markChanged marks the volumes whose snapshots precede a change that events may have decided.
func markChanged(v *state.View, events []state.Event, dirty map[string]bool) {
	stacks := map[string]bool{}
	serviceIDs := map[string]bool{}
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Stack:
			stacks[o.Name] = true
		case *state.Release:
			stacks[o.Name] = true
		case *state.Service:
			serviceIDs[o.ID] = true
		case *state.Verdict:
			serviceIDs[o.ServiceID] = true
		case *state.Task:
			if o.Status.State == taskstate.Failed {
				serviceIDs[o.ServiceID] = true
			}
		case *state.Cluster:
			if old, _ := e.Old.(*state.Cluster); old != nil && old.FeatureLevel != o.FeatureLevel {
				markVolumes(v.PersistentVolumes(""), dirty)
			}
		}
	}
	if len(stacks)+len(serviceIDs) == 0 {
		return
	}
	for s := range v.VolumeSnapshots("") {
		if expires(s) && (stacks[s.Change.Stack] || serviceIDs[query.Deref(v.ServiceByName(s.Change.Service)).ID]) {
			dirty[s.VolumeID] = true
		}
	}
}
