package disk

import (
	"fmt"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

// PlanRestore prepares the disks of a backup. Each attachment may have ended since, or have been made again.
func PlanRestore(v *state.View, now time.Time) (changes []state.Change) {
	for d := range v.Disks() {
		next := d
		for _, a := range d.Attachments {
			a.ID = fmt.Sprint("restored.", now.UnixNano())
			a.State = volumespec.Attaching
			a.Reason = ""
			a.Error = ""
			a.FailingSince = time.Time{}
			next = next.WithAttachment(a)
		}
		if next != d {
			changes = append(changes, state.Put(next))
		}
	}
	return changes
}

// Missed returns the records that a node has written before the cluster was restored.
func Missed(v *state.View, records []volumerpc.DiskRecord) []volumerpc.DiskRecord {
	return slices.DeleteFunc(slices.Clone(records), func(r volumerpc.DiskRecord) bool {
		return r.Label.ClusterID != v.Cluster().ID || r.Label.Epoch == v.Cluster().Era
	})
}

// PlanAdoption records the disks, sizes and attachments that the cluster has missed.
func PlanAdoption(v *state.View, nodeID string, records []volumerpc.DiskRecord) (changes []state.Change) {
	for _, r := range Missed(v, records) {
		old := v.Disk(r.Location.ID)
		d := old
		if d == nil || d.Handle == "" {
			d = &state.Disk{LocationID: r.Location.ID, Disk: r.Disk, Parameters: r.Parameters, Name: r.Label.Name, Epoch: r.Label.Epoch}
		}
		if hasGrown := d.Handle == r.Disk.Handle && d.Parameters.Size < r.Parameters.Size; hasGrown {
			d = new(*d)
			d.Parameters.Size = r.Parameters.Size
			d.Capacity = r.Disk.Capacity
		}
		if _, exists := d.AttachmentTo(nodeID); !exists && r.NodeHandle != "" {
			d = d.WithAttachment(newAttachment(v, d, nodeID, r.NodeHandle))
		}
		if d != old {
			changes = append(changes, state.Put(d))
		}
	}
	return changes
}

// Notes returns the corrections for a node's records. The view must be newer than those, and have adopted them.
func Notes(v *state.View, nodeID string, records []volumerpc.DiskRecord) map[string]*volumerpc.DiskNote {
	notes := map[string]*volumerpc.DiskNote{}
	for _, r := range records {
		s := &subject{v: v, disk: v.Disk(r.Location.ID), volume: v.VolumeOfDisk(r.Location.ID)}
		switch {
		case r.Label.ClusterID != v.Cluster().ID || v.Awaits(nodeID):
		case s.disk != nil:
			a, _ := s.disk.AttachmentTo(nodeID)
			if note := s.note(a); !state.SameJSON(note, r.DiskNote) {
				notes[r.Location.ID] = &note
			}
		case r.Label.Epoch == v.Cluster().Era:
			notes[r.Location.ID] = nil
		}
	}
	return notes
}

// PlanNodeLoss keeps the drivers' IDs of a node that was removed before it had reported after a restore.
func PlanNodeLoss(v *state.View, storage *state.NodeStorage) (changes []state.Change) {
	if storage == nil || len(storage.Allocatable) > 0 {
		return nil
	}
	for d := range v.Disks() {
		node := storage.Plugins[d.Parameters.Plugin].Node
		if node == nil || !node.Topology.Within(d.Topology) {
			continue
		}
		next := *d
		lost := state.DiskAttachment{NodeID: storage.NodeID, NodeHandle: node.Handle}
		next.LostNodes = append(slices.Clone(d.LostNodes), lost.Detaching(state.DetachNodeOff))
		changes = append(changes, state.Put(&next))
	}
	return changes
}
