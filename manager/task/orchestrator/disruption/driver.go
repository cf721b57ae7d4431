package disruption

import (
	"slices"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// DisksServed returns the disks that a service mounts on a node, as the node role of their CSI driver. While
// there are any, the node keeps a task of it regardless of availability, taints and constraints. s may be nil.
func DisksServed(v *state.View, s *state.Service, nodeID string) (disks []*state.Disk) {
	if s == nil || s.Spec.Mode.Global == nil {
		return nil
	}
	for d := range v.DisksOfNode(nodeID) {
		if !v.NodeGone(nodeID) && v.CSIOf(s.ID, s.Revision).Provides(d.Parameters.Plugin, runspec.CSINode) {
			disks = append(disks, d)
		}
	}
	return disks
}

// IsLastController reports whether t is the controller of a CSI driver that no other node can run,
// and has yet to detach a disk.
func IsLastController(v *state.View, t *state.Task) bool {
	driver := v.CSIOf(t.ServiceID, t.Revision)
	if driver == nil || v.NodeGone(t.NodeID) || !Pinned(v, t) {
		return false
	}
	for d := range v.Disks() {
		ends := func(a state.DiskAttachment) bool { return isEnding(v, d, a) }
		if driver.Provides(d.Parameters.Plugin, runspec.CSIController) && slices.ContainsFunc(d.Attachments, ends) {
			return true
		}
	}
	return false
}

// isEnding reports whether an attachment is being detached, or will be because its tasks are leaving.
func isEnding(v *state.View, d *state.Disk, a state.DiskAttachment) bool {
	if a.State == volumespec.Detaching {
		return true
	}
	if v.NodeGone(a.NodeID) {
		return false
	}
	return !slices.ContainsFunc(DiskUsers(v, d, a.NodeID), func(t *state.Task) bool {
		s := v.Service(t.ServiceID)
		return s != nil && (Eviction(v.Node(a.NodeID), s) == "" || Spared(v, t))
	})
}

// DiskUsers returns the tasks that are meant to run with a disk on a node.
func DiskUsers(v *state.View, d *state.Disk, nodeID string) []*state.Task {
	p := v.VolumeOfDisk(d.LocationID)
	if p == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(v.TasksOfVolume(p.ID)), func(t *state.Task) bool {
		return t.NodeID != nodeID || t.Desired > taskstate.Complete || t.Status.State.Terminal()
	})
}
