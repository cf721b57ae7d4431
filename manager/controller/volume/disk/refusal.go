package disk

import (
	"errors"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// attachPatience is how long a node must fail to attach a disk before its tasks leave.
	attachPatience = 10 * time.Second
	// refusalTime is how long after the last refusal all nodes are tried again. If refusals expired
	// one by one, a task could move among a few bad nodes without reaching a good one.
	refusalTime = 5 * time.Minute
	// maxRefusals limits a record. So many suggest that the disk is at fault.
	maxRefusals = 16
)

// mayBeNodeFault is false for a disk that is invalid or attached elsewhere, and for a driver that is busy or not running.
// CSI has the same code for a missing disk and for a node that the provider does not know.
func (o outcome) mayBeNodeFault() bool {
	isRefused := errdefs.IsResourceExhausted(o.err) || errdefs.IsUnknown(o.err) || errdefs.IsNotFound(o.err)
	return o.verb == volumerpc.AttachDisk && (isRefused || errors.Is(o.err, errNoResponse))
}

// noteRefusal adds a failure of an attachment to a copy of the disk. A refusal ends the attachment,
// and an operation that waits for it. binding.Evicted stops the tasks once the driver has confirmed the detach.
func (s *subject) noteRefusal(next *state.Disk, a *state.DiskAttachment) {
	now := s.now.UTC().Round(0)
	switch {
	case a.FailingSince.IsZero():
		a.FailingSince = now
	case now.Sub(a.FailingSince) >= attachPatience && s.mayLeave(a.NodeID):
		next.Refusals = append(slices.Clone(next.Refusals), state.DiskRefusal{NodeID: a.NodeID, At: now, Message: a.Error})
	}
}

// mayLeave reports whether nothing has started on a node that needs the disk, and all of that could use another.
func (s *subject) mayLeave(nodeID string) bool {
	if s.volume == nil || len(s.disk.Refusals) >= maxRefusals {
		return false
	}
	mustStay := func(id string) bool {
		t := s.v.Task(id)
		return t.Status.State >= taskstate.Starting || !binding.HasOtherNode(s.v, t)
	}
	if slices.ContainsFunc(s.tasks[nodeID], mustStay) {
		return false
	}
	if s.volume.Operation != "" {
		return s.isAwaitedByOperation(nodeID) && s.hasOtherNode(nodeID)
	}
	return len(s.tasks[nodeID]) > 0
}

// isAwaitedByOperation reports whether the volume's operation needs the disk on a node, for a snapshot or a file restore.
func (s *subject) isAwaitedByOperation(nodeID string) bool {
	op := s.v.VolumeOperation(s.volume.Operation)
	return op != nil && slices.ContainsFunc(operation.Disks(op), func(l volumespec.Location) bool { return l.ID == s.location.ID && l.NodeID == nodeID })
}

func (s *subject) hasOtherNode(nodeID string) bool {
	for n := range s.v.Nodes() {
		if n.ID != nodeID && binding.Reachable(n) && binding.CanReach(s.v, s.volume, n) == nil {
			return true
		}
	}
	return false
}

func (s *subject) expireRefusals() []state.Change {
	if s.disk == nil || len(s.disk.Refusals) == 0 {
		return nil
	}
	last := s.disk.Refusals[len(s.disk.Refusals)-1]
	if s.now.Sub(last.At).Abs() < refusalTime {
		return nil
	}
	next := *s.disk
	next.Refusals = nil
	return put(&next)
}
