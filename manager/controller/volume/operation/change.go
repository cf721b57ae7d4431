package operation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// changeRecheck is the pause while a task waits for something that no event of its own service announces.
const changeRecheck = time.Second

// changePrefix begins the names of the snapshots before changes.
const changePrefix = "before-"

var errCalledOff = errors.New("the change was called off")

// RunChanges starts the snapshots and restores that tasks wait for, until ctx ends. See package safeguard.
func (c *Controller) RunChanges(ctx context.Context) error {
	q := controller.Queue{
		Store: c.config.Store, Kind: state.KindService, Pace: controller.Every(20 * time.Millisecond),
		All: func(v *state.View, dirty map[string]bool) {
			for s := range v.Services() {
				dirty[s.ID] = true
			}
		},
		Touched: touchedServices,
		Plan:    c.planWith((*Planner).prepareTasks),
	}
	return q.Run(ctx)
}

func touchedServices(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		t, isTask := e.Object().(*state.Task)
		if !isTask {
			continue
		}
		if isPrepared(t) || len(t.Volumes) > 0 {
			dirty[t.ServiceID] = true
		}
		if s := v.Service(t.ServiceID); s != nil {
			for dependent := range v.Dependents(s.Spec.Name) {
				dirty[dependent.ID] = true
			}
		}
	}
}

func isPrepared(t *state.Task) bool {
	return t != nil && t.Desired == taskstate.Ready && t.Status.State == taskstate.Ready
}

// prepareTasks starts the operations of one task of a service that waits for nothing else.
func (pl *Planner) prepareTasks(serviceID string) (due time.Time, _ *state.VolumeOperation) {
	s := pl.v.Service(serviceID)
	if s == nil {
		return due, nil
	}
	for t := range pl.v.TasksOfService(serviceID) {
		if !isPrepared(t) {
			continue
		}
		change := safeguard.Of(pl.v, s, t.Revision)
		if change == nil || !change.HoldsBack(t) {
			continue
		}
		due = pl.now.Add(changeRecheck)
		if orchestrator.WaitOf(pl.v, t, pl.now).Reason != orchestrator.WaitSnapshot {
			continue
		}
		if volumes := change.Restorable(t); len(volumes) > 0 {
			pl.undo(change, volumes)
		} else {
			pl.snapshotBefore(change, t)
		}
		if len(pl.changes) > 0 {
			return pl.now, nil // the next task may need the same volumes
		}
	}
	return due, nil
}

// snapshotBefore captures the volumes of each node at one instant. It plans nothing while one is busy.
func (pl *Planner) snapshotBefore(change *safeguard.Change, t *state.Task) {
	volumes := change.Due(t)
	if slices.ContainsFunc(volumes, func(p *state.PersistentVolume) bool {
		return p.Operation != "" || p.Inactive || pl.v.Awaits(p.Location.NodeID)
	}) {
		return
	}
	byNode := map[string][]state.VolumePart{}
	var reused []state.Change
	taken := roomTaken{}
	for _, p := range volumes {
		from, err := pl.readable(p)
		if err != nil && p.Location.Driver.Local() {
			return // its node is about to report, or to be marked as down
		}
		var part state.VolumePart
		var old *state.VolumeSnapshot
		if err == nil {
			part, old, err = pl.reserve(p, from, change.Service, taken)
		}
		if err != nil {
			pl.changes = rejectTask(t, err.Error(), pl.now)
			return
		}
		if old != nil {
			reused = append(reused, state.Delete(state.KindVolumeSnapshot, old.Key()))
		}
		byNode[from.NodeID] = append(byNode[from.NodeID], part)
	}
	pl.changes = append(pl.changes, reused...)
	record := change.DataChange
	record.TaskID = t.ID
	record.AwaitsStop = change.AwaitsStop(t, volumes)
	name := pl.freeName(volumes, changePrefix+change.At.UTC().Format("20060102-150405"))
	for _, nodeID := range slices.Sorted(maps.Keys(byNode)) {
		pl.start(&state.VolumeOperation{Type: typeSnapshot, Snapshot: name, Parts: byNode[nodeID], Change: &record})
	}
}

func (pl *Planner) freeName(volumes []*state.PersistentVolume, base string) string {
	name := base
	isTaken := func(p *state.PersistentVolume) bool { return snapshotNamed(pl.v, p.ID, name) != nil }
	for n := 2; slices.ContainsFunc(volumes, isTaken); n++ {
		name = base + "-" + strconv.Itoa(n)
	}
	return name
}

// rejectTask fails the update of a task whose snapshot is impossible. Its predecessor keeps running, unless it has stopped already.
func rejectTask(t *state.Task, cause string, now time.Time) []state.Change {
	if !isPrepared(t) {
		return nil
	}
	next := *t
	next.Status = taskstate.Status{State: taskstate.Rejected, At: now, Message: "preparing", Err: cause, ContainerID: t.Status.ContainerID}
	return []state.Change{state.Put(&next)}
}

// undo restores the snapshot that a failed version has converted. If that is impossible, the data stays.
func (pl *Planner) undo(change *safeguard.Change, volumes []*state.PersistentVolume) {
	if safeguard.LosesNoWrite(pl.v, volumes) {
		names := map[string]string{}
		for _, p := range volumes {
			names[p.ID] = p.History.Unserved.Snapshot
		}
		if _, err := pl.RestoreData(names, change.DataChange); err == nil {
			return
		}
	}
	pl.changes = nil
	for _, p := range volumes {
		pl.put(withoutUnserved(p))
	}
}

func withoutUnserved(p *state.PersistentVolume) *state.PersistentVolume {
	return safeguard.WithHistory(p, func(h *state.DataHistory) { h.Unserved = nil })
}

// RestoreData plans to restore snapshots, given by volume ID, for a rollback. It returns the IDs of the operations.
// Volumes that were captured together are replaced together.
func (pl *Planner) RestoreData(snapshots map[string]string, rollback state.DataChange) (ids []string, _ error) {
	for _, volumeID := range slices.Sorted(maps.Keys(snapshots)) {
		if slices.ContainsFunc(pl.planned, func(op *state.VolumeOperation) bool { return op.HasVolume(volumeID) }) {
			continue
		}
		p := pl.v.PersistentVolume(volumeID)
		if p == nil || !p.Live() {
			return nil, apierr.Precondition("volume %s has been removed", volumeID)
		}
		request := volumespec.Restore{Snapshot: snapshots[volumeID]}
		others, err := pl.snapshotsWith(p, request.Snapshot)
		request.Only = err != nil || slices.ContainsFunc(others, func(m restored) bool { return snapshots[m.volume.ID] != request.Snapshot })
		op, err := pl.Restore(pl.ref(p), request, Found{})
		if err != nil {
			return nil, err
		}
		op.Change = &rollback
		ids = append(ids, op.ID)
	}
	return ids, nil
}

func precedesChange(op *state.VolumeOperation) bool {
	return op.Type == typeSnapshot && op.Change != nil
}

// isHandedOver reports whether the task of a snapshot waits for nothing else, so that its predecessor has stopped.
func isHandedOver(v *state.View, op *state.VolumeOperation) bool {
	t := v.Task(op.Change.TaskID)
	return t != nil && orchestrator.WaitOf(v, t, time.Now()).Reason == orchestrator.WaitSnapshot
}

// awaitHandOver polls too, because time alone opens some gates.
func (c *Controller) awaitHandOver(ctx context.Context, op *state.VolumeOperation) {
	for ctx.Err() == nil {
		if c.await(ctx, time.Now().Add(changeRecheck), func(v *state.View) bool { return isHandedOver(v, op) }) {
			return
		}
	}
}

// planUnserved begins the period in which a rollback may restore the snapshot that op is about to finish.
func planUnserved(v *state.View, op *state.VolumeOperation) []state.Change {
	t := v.Task(op.Change.TaskID)
	s := v.Service(t.ServiceID)
	if s == nil {
		return nil
	}
	change := safeguard.Of(v, s, t.Revision)
	if change == nil {
		return nil
	}
	return updateVolumes(v, op, func(p *state.PersistentVolume) {
		*p = *safeguard.WithHistory(p, func(h *state.DataHistory) { h.Unserved = change.Unserved(p, op.Snapshot) })
	})
}

// historyAfter returns the record of p at the end of an operation. A snapshot opens the gate for its change.
func historyAfter(op *state.VolumeOperation, p *state.PersistentVolume) *state.DataHistory {
	if !precedesChange(op) {
		return p.History
	}
	if op.Error != "" {
		return withoutUnserved(p).History
	}
	return safeguard.WithHistory(p, func(h *state.DataHistory) { h.ChangedAt = op.Change.At }).History
}

// changeOf returns what the snapshot of a part stores about the change that it precedes, or nil.
func changeOf(v *state.View, op *state.VolumeOperation, part state.VolumePart) *state.DataChange {
	if op.Change == nil {
		return nil
	}
	change := *op.Change
	change.TaskID = ""
	change.AwaitsStop = false
	change.PreviousAt = query.Deref(v.PersistentVolume(part.VolumeID).History).ChangedAt
	return &change
}

// planRestored marks the snapshots before a change that op restores. Whoever does that considers the change as failed.
func planRestored(v *state.View, op *state.VolumeOperation) (changes []state.Change) {
	for _, part := range op.Parts {
		s := snapshotNamed(v, part.VolumeID, op.Snapshot)
		if op.Type != typeRestore || s == nil || s.Change == nil {
			continue
		}
		next := *s
		next.Change = new(*s.Change)
		next.Change.Failed = true
		next.Change.Restored = true
		changes = append(changes, state.Put(&next))
	}
	return changes
}
