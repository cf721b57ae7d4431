package query

import (
	"cmp"
	"slices"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// PresentDisk returns a disk, which may be nil, as the API reports it.
func PresentDisk(v *state.View, d *state.Disk) *volumespec.DiskStatus {
	if d == nil {
		return nil
	}
	out := &volumespec.DiskStatus{Disk: d.Disk, Volume: d.Name, Phase: volumespec.Pending}
	if isLimited := v != v.Whole(); isLimited {
		out.Context = nil // it may repeat the options of the class, which may hold a password
	}
	if p := v.VolumeOfDisk(d.LocationID); p != nil {
		out.Volume = VolumeRef(v, p)
		out.Phase = p.Phase
		out.Resizing, out.ResizeError = resizeStatus(v, d, p)
	}
	for _, a := range d.Attachments {
		out.Attachments = append(out.Attachments, volumespec.AttachmentStatus{NodeID: a.NodeID, Node: a.Hostname, State: a.State, Error: a.Error})
	}
	return out
}

// resizeStatus omits the error of an earlier size. The file system of a disk that is not mounted grows with its next mount.
func resizeStatus(v *state.View, d *state.Disk, p *state.PersistentVolume) (isResizing bool, failure string) {
	isMounted := func(a state.DiskAttachment) bool {
		return a.State == volumespec.Mounted && binding.Reachable(v.Whole().Node(a.NodeID))
	}
	switch {
	case !p.Live():
		return false, ""
	case !d.IsSmallerThan(p.Location.Size) && !d.Expanding:
		return false, ""
	case !d.IsSmallerThan(p.Location.Size):
		return slices.ContainsFunc(d.Attachments, isMounted), d.ResizeError
	case !v.Whole().MayExpand(d):
		return d.ResizeError == "", d.ResizeError // the controller of disks is about to record the reason
	case d.ResizeBytes != p.Location.Size:
		return true, ""
	}
	return true, d.ResizeError
}

// notReady returns why a running task does not count as ready, or "". A CSI driver waits for its mounts in an update.
func notReady(v *state.View, s *state.Service, t *state.Task) string {
	if t.Status.NotReady != "" {
		return t.Status.NotReady
	}
	return update.AwaitedMount(v, s, t)
}

// DiskError returns the last failure of a driver with the disk of a location, except that of a resize, or "".
func DiskError(v *state.View, l volumespec.Location) string {
	d := Deref(v.Disk(l.ID))
	text := d.Error
	for _, a := range d.Attachments {
		text = cmp.Or(text, a.Error)
	}
	if host := LostHolder(v, l); host != "" {
		return cmp.Or(text, "its disk may still be mounted on node "+host+", which is down")
	}
	return text
}

// LostHolder names a down node that may have the disk which is reserved for another, as after a restore, or is "".
func LostHolder(v *state.View, l volumespec.Location) string {
	d := v.Disk(l.ID)
	for _, a := range Deref(d).Attachments {
		isOther := l.NodeID != "" && a.NodeID != l.NodeID
		if d.IsExclusive() && isOther && a.MayBeMounted() && binding.Down(v.Node(a.NodeID)) {
			return a.Hostname
		}
	}
	return ""
}
