package disk

import (
	"errors"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumerpc"
	"shoal/internal/taskstate"
	"shoal/manager/binding"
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

// mayBeNodeFault is false for a disk that is missing, invalid or attached elsewhere, and for a driver that is busy or not running.
func (o outcome) mayBeNodeFault() bool {
	isRefused := errdefs.IsResourceExhausted(o.err) || errdefs.IsUnknown(o.err)
	return o.verb == volumerpc.AttachDisk && (isRefused || errors.Is(o.err, errNoResponse))
}

// noteRefusal adds a failure of an attachment to a copy of the disk. A refusal ends the attachment,
// and binding.Evicted stops the tasks once the driver has confirmed that.
func (s *subject) noteRefusal(next *state.Disk, a *state.DiskAttachment) {
	now := s.now.UTC().Round(0)
	switch {
	case !s.v.HasLevel(state.LevelDiskFaults):
	case a.FailingSince.IsZero():
		a.FailingSince = now
	case now.Sub(a.FailingSince) >= attachPatience && s.mayLeave(a.NodeID):
		next.Refusals = append(slices.Clone(next.Refusals), state.DiskRefusal{NodeID: a.NodeID, At: now, Message: a.Error})
	}
}

// mayLeave reports whether only tasks need the disk on a node, none has started, and each could run elsewhere.
func (s *subject) mayLeave(nodeID string) bool {
	if len(s.tasks[nodeID]) == 0 || s.volume.Operation != "" || len(s.disk.Refusals) >= maxRefusals {
		return false
	}
	return !slices.ContainsFunc(s.tasks[nodeID], func(id string) bool {
		t := s.v.Task(id)
		return t.Status.State >= taskstate.Starting || !binding.HasOtherNode(s.v, t)
	})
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
