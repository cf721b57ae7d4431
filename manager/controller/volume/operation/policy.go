package operation

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// recheckEvery is the pause while a policy is due and its volume cannot be read.
	recheckEvery = 5 * time.Second
	// maxRetryPause limits how long a policy waits after a failure.
	maxRetryPause = 5 * time.Minute
	// refusedRefreshPause is shorter, because the volume may have no standby until a node is available again.
	refusedRefreshPause = 30 * time.Second
)

// policies returns the controller that applies the claims' schedules and standbys, and
// deletes the copies that are no longer wanted.
func (c *Controller) policies() *controller.Queue {
	return &controller.Queue{
		Store: c.config.Store, Kind: state.KindPersistentVolume, Pace: controller.Every(100 * time.Millisecond),
		All: func(v *state.View, dirty map[string]bool) {
			markVolumes(v.PersistentVolumes(""), dirty)
			for s := range v.VolumeSnapshots("") {
				dirty[s.VolumeID] = true
			}
			for op := range v.VolumeOperations("") {
				markParts(op, dirty)
			}
		},
		Touched: touchedVolumes,
		Plan:    c.planWith((*Planner).applyPolicies),
	}
}

// policy plans for one object; see applyPolicies.
type policy func(pl *Planner, key string) (due time.Time, refused *state.VolumeOperation)

func (c *Controller) planWith(apply policy) func(*state.View, string, time.Time) (controller.Result, error) {
	return func(v *state.View, key string, now time.Time) (controller.Result, error) {
		pl := &Planner{v: v, seed: fmt.Sprint(key, v.Index(), now.UnixNano()), now: now, used: c.config.Used}
		due, refused := apply(pl, key)
		return controller.Result{Changes: pl.changes, Due: due, Committed: func() {
			if refused != nil {
				c.finished(refused)
			}
		}}, nil
	}
}

func touchedVolumes(v *state.View, events []state.Event, dirty map[string]bool) {
	markChanged(v, events, dirty)
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.PersistentVolume:
			dirty[o.ID] = true
			if e.Old == nil || e.New == nil || !o.Live() { // the name of a backup depends on the other copies
				markVolumes(v.VolumesNamed(o.Name), dirty)
			}
		case *state.VolumeSnapshot:
			dirty[o.VolumeID] = true
		case *state.VolumeOperation:
			markParts(o, dirty)
		case *state.Node:
			if old, _ := e.Old.(*state.Node); old != nil && (e.New == nil || old.Spec.Availability != o.Spec.Availability) {
				markVolumes(v.VolumesOfNode(o.ID), dirty)
			}
		default:
			markBackupPolicies(v, e, dirty)
		}
	}
}

// markBackupPolicies marks the volumes whose backups an event may start, stop or redirect.
func markBackupPolicies(v *state.View, e state.Event, dirty map[string]bool) {
	isAddedOrRemoved := e.Old == nil || e.New == nil
	switch o := e.Object().(type) {
	case *state.BackupRepository:
		if old, _ := e.Old.(*state.BackupRepository); isAddedOrRemoved || old.Spec.URL != o.Spec.URL || old.Generation != o.Generation {
			markVolumes(v.PersistentVolumes(""), dirty)
		}
	case *state.Cluster:
		if old, _ := e.Old.(*state.Cluster); isAddedOrRemoved || old.FeatureLevel != o.FeatureLevel {
			markVolumes(v.PersistentVolumes(""), dirty)
		}
	case *state.Service: // its labels and mounts decide what is backed up, and with what
		if old, _ := e.Old.(*state.Service); isAddedOrRemoved || !state.SameJSON(old.Spec.TaskTemplate.ContainerSpec, o.Spec.TaskTemplate.ContainerSpec) {
			markVolumes(slices.Values(binding.WrittenBy(v, &o.Spec)), dirty)
		}
	case *state.VolumeClaim:
		for p := range v.VolumesNamed(o.Spec.Name) { // the rest of a set shares its backup schedule
			markVolumes(slices.Values(query.TaskVolumes(v, p)), dirty)
		}
	}
}

func markVolumes(volumes iter.Seq[*state.PersistentVolume], dirty map[string]bool) {
	for p := range volumes {
		dirty[p.ID] = true
	}
}

func markParts(op *state.VolumeOperation, dirty map[string]bool) {
	for _, part := range op.Parts {
		dirty[part.VolumeID] = true
	}
}

// applyPolicies plans the next change for a volume, which causes another round. It returns
// when to plan again without one, and the record of an operation that could not start.
func (pl *Planner) applyPolicies(volumeID string) (due time.Time, refused *state.VolumeOperation) {
	p := pl.v.PersistentVolume(volumeID)
	if binding.Unverified(pl.v, p) || len(binding.Competitors(pl.v, p)) > 0 {
		return pl.now.Add(recheckEvery), nil
	}
	if p != nil && pl.v.HasLevel(query.DefaultBackupLevel) && query.IsLeftOutByServices(pl.v, p) != p.LeftOut {
		next := *p
		next.LeftOut = !p.LeftOut
		pl.put(&next)
		return due, nil
	}
	if due = pl.collect(volumeID, p); len(pl.changes) > 0 || p == nil {
		return due, nil
	}
	if due = controller.Earlier(due, pl.applyHistory(p)); len(pl.changes) > 0 || !p.Live() {
		return due, nil
	}
	for kind, every := range intervals(pl.v.ClaimOf(p)) {
		next := pl.nextRun(p, kind, every)
		if at, isNeeded := pl.finalRefreshAt(p); kind == typeStandby && isNeeded && at.Before(next) {
			next = at
		}
		switch {
		case next.After(pl.now):
			due = controller.Earlier(due, next)
		case pl.mustWait(p, kind), newestCopy(pl.v, p.ID, kind) == nil && pl.awaitsFirstStart(p, p.CreatedAt):
			due = controller.Earlier(due, pl.now.Add(recheckEvery))
		default:
			return due, pl.runPolicy(p, kind)
		}
	}
	subject, _ := query.VolumeBackups(pl.v, p)
	next, refused := pl.applyBackups(subject)
	return controller.Earlier(due, next), refused
}

// intervals yields the types of a claim's background operations, and their intervals. claim may be nil.
func intervals(claim *state.VolumeClaim) iter.Seq2[string, time.Duration] {
	return func(yield func(string, time.Duration) bool) {
		if claim == nil {
			return
		}
		if s := claim.Spec.Snapshots; s != nil && !yield(typeSnapshot, s.Every) {
			return
		}
		if s := claim.Spec.Standby; s != nil {
			yield(typeStandby, s.Every)
		}
	}
}

// Schedule is a volume's schedule of snapshots or of standby refreshes.
type Schedule struct {
	Type  string // of the operation
	Every time.Duration
	// NewestAt is when its last copy was taken; zero: there is none.
	NewestAt time.Time
}

// Schedules returns those that the claim of a volume has.
func Schedules(v *state.View, p *state.PersistentVolume) (schedules []Schedule) {
	for kind, every := range intervals(v.ClaimOf(p)) {
		s := Schedule{Type: kind, Every: every}
		if newest := newestCopy(v, p.ID, kind); newest != nil {
			s.NewestAt = newest.TakenAt
		}
		schedules = append(schedules, s)
	}
	return schedules
}

// newestCopy returns the last result of a policy, or nil.
func newestCopy(v *state.View, volumeID, kind string) *state.VolumeSnapshot {
	if kind == typeStandby {
		return standbyCopy(v, volumeID, standbyComplete)
	}
	if all := scheduled(v, volumeID); len(all) > 0 {
		return all[0]
	}
	return nil
}

// nextRun aligns runs to multiples of the interval, so that they do not drift. It uses the
// times of records, because a node's clock may differ from the leader's.
func (pl *Planner) nextRun(p *state.PersistentVolume, kind string, every time.Duration) (next time.Time) {
	if s := newestCopy(pl.v, p.ID, kind); s != nil && (kind != typeStandby || protects(pl.v, s, p)) {
		next = s.CreatedAt.Truncate(every).Add(every)
	}
	// Runs on earlier data do not count, so a promoted volume gets a new standby copy at once.
	current := func(part state.VolumePart) bool { return part.LocationID == p.Location.ID }
	for op := range pl.v.OperationsOfVolume(p.ID) {
		if !op.Background || op.Type != kind || !op.Done || !slices.ContainsFunc(op.Parts, current) {
			continue
		}
		if kind == typeStandby && op.Error == "" && newestCopy(pl.v, p.ID, kind) == nil {
			continue // the standby was turned off and on
		}
		after := op.CreatedAt.Truncate(every).Add(every) // even if its snapshot was removed
		if op.Error != "" {
			after = op.UpdatedAt.Add(min(every, retryPause(op)))
		}
		if after.After(next) {
			next = after
		}
	}
	return next
}

// retryPause returns how long to wait after a failed run. One that could not start has paused no writer.
func retryPause(failed *state.VolumeOperation) time.Duration {
	if failed.Type == typeStandby && failed.Parts[0].Snapshot.ID == "" {
		return refusedRefreshPause
	}
	return maxRetryPause
}

// mustWait reports whether a run would be pointless or in the way. It is not a failure.
func (pl *Planner) mustWait(p *state.PersistentVolume, kind string) bool {
	if p.Phase != volumespec.Ready || p.Inactive || p.Location.Driver.Local() && !ready(pl.v.Node(p.Location.NodeID)) {
		return true
	}
	members := query.BackupSet(pl.v, p)
	if kind == typeStandby {
		members = group(pl.v, p)
	}
	for _, m := range members {
		for op := range pl.v.OperationsOfVolume(m.ID) {
			if op.Active() && op.Background && op.Type == kind || !op.Done && replaces(op) {
				return true
			}
		}
	}
	return false
}

// awaitsFirstStart delays the first copy of a volume while one of its tasks is starting, or while
// a new volume is between tasks, as after a failed deploy. That copy could precede the creation
// of a database, and would count as sound until the next one.
func (pl *Planner) awaitsFirstStart(p *state.PersistentVolume, since time.Time) bool {
	if pl.now.Sub(since) >= volumespec.MaxFirstStart {
		return false
	}
	for t := range pl.v.TasksOfVolume(p.ID) {
		if t.Desired < taskstate.Shutdown && t.Status.State < taskstate.Running {
			return true
		}
	}
	return pl.now.Before(query.AwaitsTaskUntil(pl.v, p))
}

// snapshotSet returns p, followed by the volumes of its tasks whose scheduled snapshots are due at the same times.
func snapshotSet(v *state.View, p *state.PersistentVolume) []*state.PersistentVolume {
	every := func(m *state.PersistentVolume) time.Duration {
		return query.Deref(query.Deref(v.ClaimOf(m)).Spec.Snapshots).Every
	}
	return slices.DeleteFunc(query.BackupSet(v, p), func(m *state.PersistentVolume) bool { return every(m) != every(p) })
}

// runPolicy starts a background operation, or records and returns why it cannot start.
func (pl *Planner) runPolicy(p *state.PersistentVolume, kind string) (refused *state.VolumeOperation) {
	op := &state.VolumeOperation{Type: kind, Background: true}
	var err error
	if kind == typeStandby {
		err = pl.refresh(p)
	} else if op.Parts, err = pl.snapshotParts(snapshotSet(pl.v, p)...); err == nil {
		op.Snapshot = scheduledPrefix + pl.now.UTC().Format("20060102-150405")
		pl.start(op, nil)
	}
	if err == nil {
		return nil
	}
	op.Parts, op.Done, op.Error = []state.VolumePart{pl.part(p)}, true, err.Error()
	return pl.start(op, nil)
}

// collect discards the copies and the records of background operations that a volume no
// longer needs. p is nil if the volume is gone. It returns when to try again.
func (pl *Planner) collect(volumeID string, p *state.PersistentVolume) (due time.Time) {
	if p != nil && p.Live() && standbyPolicy(pl.v, p) == nil && pl.trashLastCopy(p) {
		return due
	}
	var unwanted []*state.VolumeSnapshot
	var name string
	for s := range pl.v.VolumeSnapshots(volumeID) {
		if p == nil || s.Standby && p.Live() && standbyPolicy(pl.v, p) == nil {
			unwanted = append(unwanted, s)
		}
	}
	if p != nil {
		name = p.Name
		if claim := pl.v.ClaimOf(p); claim != nil && claim.Spec.Snapshots != nil {
			unwanted = append(unwanted, expired(scheduled(pl.v, volumeID), *claim.Spec.Snapshots)...)
		}
	}
	for _, s := range unwanted {
		if readerOf(pl.v, s) != nil {
			due = pl.now.Add(recheckEvery)
		} else {
			pl.changes = append(pl.changes, discardSnapshot(s, name)...)
		}
	}
	pl.dropPast(slices.Collect(pl.v.OperationsOfVolume(volumeID)), p == nil)
	return due
}

// dropPast deletes the finished background operations among ops: all, or all but the newest of each type.
func (pl *Planner) dropPast(ops []*state.VolumeOperation, all bool) {
	past := slices.DeleteFunc(ops, func(op *state.VolumeOperation) bool { return !op.Background || op.Active() })
	for _, op := range past {
		newer := func(o *state.VolumeOperation) bool { return o.Type == op.Type && o.Version.Index > op.Version.Index }
		if all || slices.ContainsFunc(past, newer) {
			pl.changes = append(pl.changes, state.Delete(state.KindVolumeOperation, op.ID))
		}
	}
}

// scheduled returns the scheduled snapshots of a volume, newest first.
func scheduled(v *state.View, volumeID string) []*state.VolumeSnapshot {
	all := slices.DeleteFunc(slices.Collect(v.VolumeSnapshots(volumeID)), func(s *state.VolumeSnapshot) bool { return !s.Scheduled })
	slices.SortFunc(all, func(a, b *state.VolumeSnapshot) int { return b.CreatedAt.Compare(a.CreatedAt) })
	return all
}

// expired applies a retention policy to snapshots that are sorted newest first. Only days
// that have a snapshot count, so an outage does not use up the daily ones.
func expired(snapshots []*state.VolumeSnapshot, s volumespec.Schedule) (old []*state.VolumeSnapshot) {
	days, lastDay := 0, ""
	for i, snapshot := range snapshots {
		day := snapshot.CreatedAt.UTC().Format(time.DateOnly)
		daily := day != lastDay && days < s.KeepDaily
		if daily {
			days, lastDay = days+1, day
		}
		if i >= max(s.Keep, 1) && !daily {
			old = append(old, snapshot)
		}
	}
	return old
}
