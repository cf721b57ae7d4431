package disk

import (
	"slices"

	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// All calls wake with the ID of each location that has a disk, or may need one.
func All(v *state.View, wake func(locationID string)) {
	for d := range v.Disks() {
		wake(d.LocationID)
	}
	for p := range v.PersistentVolumes("") {
		touchVolume(p, wake)
	}
	for op := range v.ActiveVolumeOperations() {
		touchOperation(op, wake)
	}
}

// Touched calls wake for the locations that an event concerns. The error of a call must not end its backoff.
func Touched(v *state.View, e state.Event, wake func(locationID string)) {
	switch o := e.Object().(type) {
	case *state.PersistentVolume:
		if old, _ := e.Old.(*state.PersistentVolume); old == nil || e.New == nil || volumeMatters(old, o) {
			touchVolume(old, wake)
			touchVolume(o, wake)
		}
	case *state.Disk:
		if old, _ := e.Old.(*state.Disk); old == nil || diskMatters(old, o) {
			wake(o.LocationID)
		}
	case *state.VolumeClaim:
		for _, p := range v.VolumesOfClaim(o.Spec.Name) {
			touchVolume(p, wake)
		}
	case *state.VolumeOperation:
		touchOperation(o, wake)
	case *state.Task:
		touchTask(v, e, o, wake)
	case *state.Node:
		touchNode(v, e, o, wake)
	case *state.NodeStorage:
		if old, _ := e.Old.(*state.NodeStorage); !state.SameJSON(query.Deref(old).Plugins, o.Plugins) {
			All(v, wake)
		}
	case *state.Secret:
		for d := range v.Disks() {
			if d.Parameters.Secret == o.Spec.Name {
				wake(d.LocationID)
			}
		}
	}
}

func volumeMatters(old, p *state.PersistentVolume) bool {
	isSameLocation := old.Location.ID == p.Location.ID && old.Location.NodeID == p.Location.NodeID && old.Location.Size == p.Location.Size
	isSameState := old.Phase == p.Phase && old.Inactive == p.Inactive && old.ChosenEpoch == p.ChosenEpoch
	return !isSameLocation || !isSameState || query.Deref(old.Fence) != query.Deref(p.Fence)
}

func diskMatters(old, d *state.Disk) bool {
	isSame := func(a, b state.DiskAttachment) bool { return a.ID == b.ID && a.Reason == b.Reason }
	isResizeRetried := old.ResizeBytes != 0 && d.ResizeBytes == 0
	return isResizeRetried || !slices.EqualFunc(old.Attachments, d.Attachments, isSame) || !state.SameJSON(old.Parameters, d.Parameters)
}

func touchVolume(p *state.PersistentVolume, wake func(string)) {
	if p != nil && p.Location.Traits().Attachable {
		wake(p.Location.ID)
	}
}

func touchOperation(op *state.VolumeOperation, wake func(string)) {
	for _, part := range op.Parts {
		if part.From.Traits().Attachable {
			wake(part.From.ID)
		}
		if part.To.Traits().Attachable {
			wake(part.To.ID)
		}
	}
}

func touchTask(v *state.View, e state.Event, t *state.Task, wake func(string)) {
	if old, _ := e.Old.(*state.Task); old != nil && e.New != nil && old.Status.State == t.Status.State {
		return
	}
	for _, tv := range t.Volumes {
		touchVolume(v.VolumeOfDisk(tv.LocationID), wake)
	}
	if t.Status.State >= taskstate.Running && v.CSIOf(t.ServiceID, t.Revision) != nil { // its mounts may have ended with it
		for d := range v.DisksOfNode(t.NodeID) {
			wake(d.LocationID)
		}
	}
}

func touchNode(v *state.View, e state.Event, n *state.Node, wake func(string)) {
	old, _ := e.Old.(*state.Node)
	if e.New != nil && binding.Reachable(old) == binding.Reachable(n) && binding.Down(old) == binding.Down(n) {
		return
	}
	if len(query.Deref(v.NodeStorage(n.ID)).Plugins) > 0 { // it may have the controller, or a task that waits for an attachment
		All(v, wake)
	}
	for d := range v.DisksOfNode(n.ID) {
		wake(d.LocationID)
	}
}
