package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator"
	"shoal/raftstore/state"
)

// maxHistory is the number of finished operations of users that are kept.
const maxHistory = 100

// planAdvance records that the current step has succeeded, and begins the next one.
func planAdvance(v *state.View, old *state.VolumeOperation, r volumerpc.Result, now time.Time) []state.Change {
	op := *old
	op.Parts = slices.Clone(op.Parts)
	noteResult(&op, r, now)
	if op.Step == stepUpload && !noteUpload(&op, r) {
		return []state.Change{state.Put(&op)}
	}
	all := steps(&op)
	next := slices.Index(all, op.Step) + 1
	if next == len(all) {
		return planSuccess(v, &op, now)
	}
	var changes []state.Change
	switch op.Step = all[next]; op.Step {
	case stepSnapshot: // it is the first step of all others
		changes = planUnserved(v, &op)
	case stepStop:
		op.HeldAt = now
		op.Running = max(runningTasks(v, &op), restartingTasks(v, &op))
		changes = updateVolumes(v, &op, func(p *state.PersistentVolume) { p.Held = true })
	case stepStart:
		changes = append(endFencedTasks(v, &op, now), planRestored(v, &op)...)
		for _, part := range op.Parts {
			changes = append(changes, planSwitch(v, &op, part, now)...)
		}
	}
	return append(changes, state.Put(&op))
}

func noteResult(op *state.VolumeOperation, r volumerpc.Result, now time.Time) {
	if len(r.Bytes) == len(op.Parts) {
		for i, bytes := range r.Bytes {
			op.Parts[i].Bytes = bytes
		}
	}
	noteCheck(op, r)
	if op.Type == typeVerify || op.Step == stepUpload {
		op.Result = joinNotes(op.Result, r.Note)
	} else {
		op.Result = r.Note // of the last step
	}
	if op.Step == stepSnapshot {
		op.TakenAt, op.Downtime = cmp.Or(r.TakenAt, now), r.Paused
	}
	if clusterWide(op) {
		op.BackupID = cmp.Or(r.BackupID, op.BackupID)
		op.TakenAt = cmp.Or(r.TakenAt, op.TakenAt)
	}
}

// updateVolumes changes the volumes that still belong to an operation.
func updateVolumes(v *state.View, op *state.VolumeOperation, change func(*state.PersistentVolume)) (changes []state.Change) {
	for _, part := range op.Parts {
		if p := v.PersistentVolume(part.VolumeID); p != nil && p.Operation == op.ID {
			next := *p
			change(&next)
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

func release(p *state.PersistentVolume) { p.Operation, p.Held = "", false }

// runningTasks counts the tasks that run on the current locations of an operation's volumes.
func runningTasks(v *state.View, op *state.VolumeOperation) int {
	running := map[string]bool{}
	for _, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		current := func(tv state.TaskVolume) bool { return p != nil && tv.LocationID == p.Location.ID }
		for t := range v.TasksOfVolume(part.VolumeID) {
			if t.Status.State == taskstate.Running && t.Desired == taskstate.Running && !v.Stranded(t) && slices.ContainsFunc(t.Volumes, current) {
				running[t.ID] = true
			}
		}
	}
	return len(running)
}

// restartingTasks counts the tasks that a restore should get running again, also if their data has made them crash.
func restartingTasks(v *state.View, op *state.VolumeOperation) int {
	if op.Type != typeRestore {
		return 0
	}
	type place struct {
		serviceID string
		slot      int
	}
	wanted := map[place]bool{}
	for _, part := range op.Parts {
		for t := range v.TasksOfVolume(part.VolumeID) {
			isWanted := t.Desired <= taskstate.Running && !down(v, t.NodeID)
			if isWanted && query.IsLongRunning(v.Service(t.ServiceID)) {
				wanted[place{t.ServiceID, t.Slot}] = true
			}
		}
	}
	return len(wanted)
}

// planSwitch gives a volume its new location and puts the old one in the trash.
func planSwitch(v *state.View, op *state.VolumeOperation, part state.VolumePart, now time.Time) (changes []state.Change) {
	p, to := v.PersistentVolume(part.VolumeID), part.To
	hostname, deleteAt := query.HostnameOf(v, to.NodeID), binding.ReplacedExpiry(v, p, now)
	reason := "replaced by a " + op.Type
	switch op.Type {
	case typeMove:
		reason = "moved to " + destination(hostname, part)
	case typePromote: // it has writes that the standby copy lacks
		reason, deleteAt = "replaced by the standby copy on "+hostname, time.Time{}
		changes = append(changes, state.Delete(state.KindVolumeSnapshot, standbyCopy(v, p.ID, standbyComplete).Key()))
	case typeRestore:
		if deleteAt.IsZero() || p.Phase == volumespec.Lost { // the standby copy may be newer than what is restored
			changes = binding.TrashStandby(v, p, now)
		}
	}
	if !to.Driver.Local() && !to.Traits().Attachable {
		to.NodeID, hostname = "", "" // no node writes to it yet
	}
	to.Size = max(to.Size, p.Location.Size)
	next, trashed := binding.Replace(p, to, hostname, binding.DeriveID("trash", op.ID, p.ID), reason, deleteAt)
	next.Growing = to.Traits().Preallocated && to.Size > part.To.Size
	if op.Type == typeRestore && binding.IsOrphan(v, p) && !binding.HasCopyOn(v, p, part.To.NodeID) {
		next = binding.Reassigned(next, part.To.NodeID)
	}
	release(next)
	next.Backups.DataID = cmp.Or(part.DataID, next.Backups.DataID)
	if op.Failover {
		next.LastFailover = failoverRecord(v, p, now)
	}
	if part.Class != "" {
		next, changes = binding.SwitchClass(v, next, part.Class)
	}
	if changes = append(changes, state.Put(next)); trashed != nil {
		changes = append(changes, state.Put(trashed))
	}
	return changes
}

// planSuccess stores what an operation has produced, and finishes it.
func planSuccess(v *state.View, op *state.VolumeOperation, now time.Time) []state.Change {
	changes := planOutcome(v, op, now)
	for _, part := range op.Parts {
		switch {
		case op.Type == typeSnapshot:
			changes = append(changes, state.Put(&state.VolumeSnapshot{
				ID: part.Snapshot.ID, VolumeID: part.VolumeID, Name: op.Snapshot, Location: part.Snapshot,
				TakenAt: op.TakenAt, Bytes: part.Bytes, Scheduled: op.Background, Change: changeOf(v, op, part),
			}))
		case op.Type == typeStandby:
			changes = append(changes, recordStandby(v, op, part, now)...)
		case op.Type == typeVerify && part.To.ID != "":
			op.Garbage = append(op.Garbage, part.To)
		case part.Snapshot.ID != "":
			op.Garbage = append(op.Garbage, part.Snapshot)
		}
	}
	if op.Drain != nil {
		changes = append(changes, setAvailability(v.Node(op.Drain.NodeID), swarm.NodeAvailabilityDrain))
	}
	if op.Running > 0 {
		op.Downtime = now.Sub(op.HeldAt)
	}
	op.Done, op.Result = true, joinNotes(result(v, op)+startNote(v, op, now), op.Result)
	return slices.Concat(changes, pruneHistory(v), []state.Change{state.Put(op)})
}

func result(v *state.View, op *state.VolumeOperation) string {
	if op.Drain != nil {
		return "drained node " + query.HostnameOf(v, op.Drain.NodeID)
	}
	if clusterWide(op) {
		return "" // the note of its last step says it all
	}
	var refs []string
	var total int64
	for _, part := range op.Parts {
		refs, total = append(refs, part.Ref), total+part.Bytes
	}
	what := fmt.Sprintf("%s (%s)", strings.Join(refs, ", "), bytesText(total))
	node, takenAt := query.HostnameOf(v, op.Parts[0].To.NodeID), op.TakenAt.UTC().Format(time.RFC3339)
	return map[string]string{
		typeMove:       "moved " + what + " to " + destination(node, op.Parts[0]),
		typeSnapshot:   "created snapshot " + op.Snapshot + " of " + what,
		typeBackup:     "created backup " + op.BackupID + " of " + what,
		typeRestore:    "restored " + what + " on " + node + " as of " + takenAt,
		typeFiles:      fmt.Sprintf("restored %q in %s as of %s", op.Path, what, takenAt),
		typeVerify:     "verified backup " + op.BackupID + " of " + what + " on " + node,
		typeClone:      "created " + what + " on " + node,
		typeStackClone: "created " + what + " as of " + takenAt,
		typeStandby:    "refreshed the standby copy of " + what + " on " + node,
		typePromote:    "promoted the standby copy of " + what + " on " + node + " as of " + takenAt,
	}[op.Type]
}

// startNote says why tasks do not run on the new locations of a finished operation.
func startNote(v *state.View, op *state.VolumeOperation, now time.Time) string {
	if op.Step != stepStart {
		return ""
	}
	for previous := range v.TasksOfVolume(op.Parts[0].VolumeID) {
		for t := range v.TasksOfSlot(previous.ServiceID, previous.Slot) {
			if w := orchestrator.WaitOf(v, t, now); w.Reason == orchestrator.WaitOrdinal && v.NodeGone(w.Task.NodeID) {
				return fmt.Sprintf(`; its task is not running, because the previous one may still run on node %s, see "shoal why %s"`,
					query.HostnameOf(v, w.Task.NodeID), v.Service(t.ServiceID).Spec.Name)
			}
		}
	}
	if !started(v, op) {
		return fmt.Sprintf("; its tasks are not running yet, see %q", whyCommand(v, op))
	}
	return ""
}

// whyCommand returns the command that explains a service of an operation's first volume.
func whyCommand(v *state.View, op *state.VolumeOperation) string {
	if p := v.PersistentVolume(op.Parts[0].VolumeID); p != nil && len(users(v, p)) > 0 {
		return "shoal why " + users(v, p)[0].Spec.Name
	}
	return "shoal why SERVICE"
}

// planFailure finishes an operation that has not switched, and releases its volumes.
func planFailure(v *state.View, old *state.VolumeOperation, cause string, now time.Time) (changes []state.Change) {
	op := *old
	op.Done, op.Error = true, cause
	if op.Running > 0 {
		op.Downtime = now.Sub(op.HeldAt)
	}
	for _, part := range op.Parts {
		if part.Snapshot.ID != "" {
			op.Garbage = append(op.Garbage, part.Snapshot)
		}
		if part.To.ID != "" && op.Type != typePromote {
			op.Garbage = append(op.Garbage, part.To)
		}
	}
	if slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool { return part.Created }) {
		for _, part := range op.Parts {
			changes = append(changes, planUnfilled(v, &op, part)...)
		}
	} else {
		changes = planOutcome(v, &op, now)
	}
	if precedesChange(&op) {
		text := fmt.Sprintf("the snapshot of volume %s before the change has failed: %s; to change it without snapshots, give the volume or its container the label %s=false",
			op.Parts[0].Ref, cause, volumespec.LabelSnapshot)
		changes = append(changes, rejectTask(v.Task(op.Change.TaskID), text, now)...)
	}
	// Tasks that a failed move has stopped cannot return to a paused node.
	if d := op.Drain; d != nil && d.Before == swarm.NodeAvailabilityActive {
		if n := v.Node(d.NodeID); n != nil && n.Spec.Availability == swarm.NodeAvailabilityPause {
			changes = append(changes, setAvailability(n, d.Before))
		}
	}
	return slices.Concat(changes, pruneHistory(v), []state.Change{state.Put(&op)})
}

// planUnfilled removes the volume that a failed operation has created. If a service is
// waiting for the data, the volume is lost instead, so that no task starts empty.
func planUnfilled(v *state.View, op *state.VolumeOperation, part state.VolumePart) []state.Change {
	p := v.PersistentVolume(part.VolumeID)
	if p == nil {
		return nil
	}
	isUnfilled := part.Created && p.Location.ID == ""
	if !isUnfilled || len(users(v, p)) > 0 {
		if p.Operation != op.ID {
			return nil
		}
		next := *p
		release(&next)
		if isUnfilled {
			next.SetPhase(volumespec.Lost, "its "+op.Type+" did not finish: "+op.Error)
		}
		return []state.Change{state.Put(&next)}
	}
	changes := []state.Change{state.Delete(state.KindPersistentVolume, p.ID)}
	if op.Type == typeClone && len(v.VolumesOfClaim(p.Name)) == 1 {
		changes = append(changes, state.Delete(state.KindVolumeClaim, p.Name))
	}
	return changes
}

// planCleanup hands the garbage of a finished operation to the lifecycle controller.
func planCleanup(v *state.View, old *state.VolumeOperation) (changes []state.Change) {
	op := *old
	if op.DrillServiceID != "" {
		changes = planDrillRemoval(v, &op)
	}
	for _, l := range op.Garbage {
		// A volume has the target of an operation that finished after the backup that the cluster was restored from.
		if volumeAt(v, l) == nil && !mayHaveBeenLive(v, l) {
			changes = append(changes, discard(op.Parts[0].Ref, l))
		}
	}
	op.Garbage = nil
	return append(changes, state.Put(&op))
}

// CancelAll adds to a restored state the cancellation of the operations that had not switched.
// They may have finished or been cancelled since the backup.
func CancelAll(draft *state.Draft, now time.Time) error {
	for _, op := range slices.Collect(draft.View().ActiveVolumeOperations()) {
		if op.Done || op.Step == stepStart {
			continue
		}
		cause := "interrupted by a restore of the cluster"
		if op.Background {
			cause = state.Superseded
		}
		if err := draft.Add(planFailure(draft.View(), op, cause, now)); err != nil {
			return err
		}
	}
	return nil
}

// pruneHistory makes room for one more finished operation.
func pruneHistory(v *state.View) (changes []state.Change) {
	past := slices.SortedFunc(v.PastVolumeOperations(), func(a, b *state.VolumeOperation) int { return cmp.Compare(b.Version.Index, a.Version.Index) })
	past = withoutLastUses(past)
	for _, op := range past[min(len(past), maxHistory-1):] {
		changes = append(changes, state.Delete(state.KindVolumeOperation, op.ID))
	}
	return changes
}
