package update

import (
	"slices"
	"time"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// AwaitedMount returns why the update of a CSI driver is not finished on the node of a running task, or "". s may be nil.
// The mounts of a FUSE driver end with its task, so an update that did not wait could stop all replicas of an application.
func AwaitedMount(v *state.View, s *state.Service, t *state.Task) string {
	if s == nil || !Active(s) {
		return ""
	}
	return MountFault(v, t)
}

// MountFault is AwaitedMount for a service whose update may not have begun. It examines all disks.
func MountFault(v *state.View, t *state.Task) string {
	if t.Status.State != taskstate.Running || t.Desired > taskstate.Complete {
		return ""
	}
	driver := v.CSIOf(t.ServiceID, t.Revision)
	if driver == nil || v.NodeGone(t.NodeID) {
		return ""
	}
	for d := range v.Disks() {
		if !driver.Provides(d.Parameters.Plugin, runspec.CSINode) {
			continue
		}
		if cause := awaitedDisk(v, d, t); cause != "" {
			return cause
		}
	}
	return ""
}

// awaitedDisk ignores a disk that has never been mounted on the node, because the update may be its repair.
func awaitedDisk(v *state.View, d *state.Disk, driver *state.Task) string {
	a, _ := d.AttachmentTo(driver.NodeID)
	hasWorked := a.State == volumespec.Mounted || a.CheckedWith != ""
	isUnchecked := hasWorked && a.CheckedWith != driver.ID && len(disruption.DiskUsers(v, d, driver.NodeID)) > 0
	hasFailed := d.LastFault != nil && d.LastFault.At.After(driver.CreatedAt) && d.LastFault.Hostname == v.Hostname(driver.NodeID)
	if !isUnchecked && !hasFailed {
		return ""
	}
	p := v.VolumeOfDisk(d.LocationID)
	switch {
	case p == nil:
		return ""
	case isUnchecked && a.Error != "":
		return "waiting for the mount of volume " + p.Name + ": " + a.Error
	case isUnchecked:
		return "waiting for a check of the mount of volume " + p.Name
	}
	for _, s := range binding.Services(v, p) {
		if hasUnreadyTask(v, s, p.ID, driver.CreatedAt) {
			return "waiting for service " + s.Spec.Name + " to be ready on a new mount of volume " + p.Name
		}
	}
	return ""
}

// hasUnreadyTask ignores the replicas that have other volumes. A task that is not placed yet may still get this one.
func hasUnreadyTask(v *state.View, s *state.Service, volumeID string, createdAfter time.Time) bool {
	isVolume := func(tv state.TaskVolume) bool { return tv.VolumeID == volumeID }
	for t := range v.TasksOfService(s.ID) {
		if len(t.Volumes) > 0 && !slices.ContainsFunc(t.Volumes, isVolume) {
			continue
		}
		isWanted := t.Desired <= taskstate.Complete && t.Status.State != taskstate.Complete
		if isWanted && !t.Status.Available() && t.CreatedAt.After(createdAfter) {
			return true
		}
	}
	return false
}
