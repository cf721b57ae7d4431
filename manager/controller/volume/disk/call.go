package disk

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/text/plain"
	"shoal/raftstore/state"
)

const maxErrorBytes = 1000

var errForeign = errors.New("it has the data of another volume; the options of the class must give each volume its own storage")

// call is a request to a driver. The attachment is zero for one about the whole disk.
type call struct {
	verb       volumerpc.DiskVerb
	attachment state.DiskAttachment
}

func (c call) isForNode() bool {
	return c.verb == volumerpc.MountDisk || c.verb == volumerpc.UnmountDisk || c.verb == volumerpc.GrowDisk
}

// calls returns those that are due. Any of them may run although the ones before it have failed.
func (s *subject) calls() (calls []call) {
	switch {
	case s.disk == nil || s.isOnHold():
		return nil
	case s.disk.Handle == "": // also before a deletion: only this call tells whether an earlier one has created a disk
		return []call{{verb: volumerpc.CreateDisk}}
	case s.isDeleting() && len(s.disk.Attachments) == 0:
		return []call{{verb: volumerpc.DeleteDisk}}
	}
	for _, a := range s.disk.Attachments {
		for _, verb := range s.verbsFor(a) {
			calls = append(calls, call{verb, a})
		}
	}
	if s.isTooSmall() && s.v.MayExpand(s.disk) {
		calls = append(calls, call{verb: volumerpc.ExpandDisk})
	}
	return calls
}

func (s *subject) verbsFor(a state.DiskAttachment) (verbs []volumerpc.DiskVerb) {
	isContested := s.disk.IsExclusive() && len(s.disk.Attachments) > 1
	switch {
	case a.State == volumespec.Detaching:
		if a.Reason != state.DetachUnmounted && s.isReachable(a.NodeID) { // some drivers refuse a forced detach
			verbs = append(verbs, volumerpc.UnmountDisk)
		}
		return append(verbs, volumerpc.DetachDisk)
	case !s.isReachable(a.NodeID), s.lingers() && !s.wants(a.NodeID):
		return nil
	case !s.wants(a.NodeID):
		return append(verbs, volumerpc.UnmountDisk)
	case isContested:
		return nil
	case a.State == volumespec.Attaching && !a.Direct:
		return append(verbs, volumerpc.AttachDisk)
	}
	verbs = append(verbs, volumerpc.MountDisk) // again, because a mount can fail or be lost in a reboot
	if a.State == volumespec.Mounted && s.disk.Expanding {
		verbs = append(verbs, volumerpc.GrowDisk)
	}
	return verbs
}

// strays returns the nodes to which a disk may be attached without a record: after a restore of the cluster,
// or if a driver has finished a call late. A host may use a registered disk without shoal.
func (s *subject) strays() (strays []state.DiskAttachment) {
	if s.location.External {
		return nil
	}
	for storage := range s.v.AllNodeStorage() {
		node := storage.Plugins[s.location.Plugin].Node
		if node != nil && s.isReachable(storage.NodeID) && node.Topology.Within(s.disk.Topology) {
			strays = append(strays, newAttachment(s.v, s.disk, storage.NodeID, node.Handle).Detaching(state.DetachUnmounted))
		}
	}
	return slices.DeleteFunc(append(strays, s.disk.LostNodes...), func(stray state.DiskAttachment) bool {
		return slices.ContainsFunc(s.disk.Attachments, func(a state.DiskAttachment) bool { return a.NodeHandle == stray.NodeHandle })
	})
}

func (s *subject) requestFor(c call) volumerpc.DiskRequest {
	a := c.attachment
	r := volumerpc.DiskRequest{
		Verb:     c.verb,
		Location: s.location, Disk: s.disk.Disk, Parameters: s.disk.Parameters, DiskNote: s.note(a),
		Unmounted: a.Reason == state.DetachUnmounted, NodeOff: a.Reason == state.DetachNodeOff,
		AttachmentID: a.ID, PublishContext: a.Context, Tasks: s.tasks[a.NodeID], Initialize: !s.disk.Initialized,
	}
	r.Location.NodeID = ""
	if c.verb == volumerpc.ExpandDisk {
		r.Parameters.Size = s.location.Size
	}
	return r
}

// outcome is a call that has returned.
type outcome struct {
	call
	size       int64  // of the request
	driverTask string // on its node, when it was sent
	result     volumerpc.DiskResult
	err        error
}

func (o outcome) message(plugin string) string {
	if o.err == nil {
		return ""
	}
	where := ""
	if o.attachment.NodeID != "" {
		where = " on node " + o.attachment.Hostname
	}
	return plain.Line(fmt.Sprintf("CSI driver %s cannot %s its disk%s: %v", plugin, o.verb, where, o.err), maxErrorBytes)
}

// record returns the changes for an outcome.
func (s *subject) record(o outcome) []state.Change {
	if s.disk == nil || errors.Is(o.err, errPostponed) {
		return nil
	}
	next := *s.disk
	message := o.message(s.location.Plugin)
	switch o.verb {
	case volumerpc.CreateDisk:
		return s.recordCreation(o)
	case volumerpc.DeleteDisk:
		if o.err == nil && s.volume != nil {
			return s.deleteRecords()
		}
		next.Error = message
	case volumerpc.ExpandDisk:
		next.ResizeError = message
		next.ResizeBytes = o.size
		if o.err == nil {
			next.Parameters.Size = o.size
			next.Capacity = o.result.Disk.Capacity
			next.Expanding = next.Expanding || o.result.NeedsGrowing
		}
	case volumerpc.GrowDisk:
		next.ResizeError = message
		next.Expanding = o.err != nil
	default:
		return s.recordAttachment(o)
	}
	return s.putIfChanged(&next)
}

func (s *subject) recordCreation(o outcome) []state.Change {
	next := *s.disk
	// After any other error the disk may exist, and only the same request returns it.
	isRefused := errdefs.IsInvalidArgument(o.err) || errdefs.IsResourceExhausted(o.err) || errdefs.IsNotImplemented(o.err)
	switch current := s.newDisk(); {
	case o.err == nil:
		next.Disk = o.result.Disk
		if len(next.Topology) == 0 { // some drivers leave it out when the call is repeated
			next.Topology = s.disk.Topology
		}
	case isRefused && current == nil:
		return []state.Change{state.Delete(state.KindDisk, s.location.ID)}
	case isRefused:
		next.Parameters = current.Parameters
		next.Topology = current.Topology
	}
	next.Error = o.message(s.location.Plugin)
	return s.putIfChanged(&next)
}

// noteFault evicts the tasks on a mount that has failed. They may have exited because of it already.
func (s *subject) noteFault(next *state.Disk, a *state.DiskAttachment, fault string) {
	isKnown := len(a.Evicted) > 0
	a.Evicted = slices.DeleteFunc(slices.Clone(s.tasks[a.NodeID]), func(id string) bool { return s.v.Task(id).Status.State < taskstate.Starting })
	wasInUse := len(a.Evicted) > 0 || a.State == volumespec.Mounted
	if wasInUse && !isKnown {
		next.LastFault = &state.DiskFault{At: s.now.UTC().Round(0), Hostname: a.Hostname, Message: plain.Line(fault, maxErrorBytes)}
	}
}

func (s *subject) recordAttachment(o outcome) []state.Change {
	a, _ := s.disk.AttachmentTo(o.attachment.NodeID)
	if a.ID != o.attachment.ID || a.State != o.attachment.State { // its node was declared off meanwhile
		return nil
	}
	next := *s.disk
	isOnlyCheck := o.verb == volumerpc.MountDisk && a.State == volumespec.Mounted && !s.isAwaited[a.NodeID]
	if o.result.Fault != "" {
		s.noteFault(&next, &a, o.result.Fault)
	}
	switch {
	case isOnlyCheck && errdefs.IsUnavailable(o.err):
		return nil
	case o.result.Hung:
		a.Error = "its disk does not respond on node " + a.Hostname
	case o.err != nil:
		a.Error = o.message(s.location.Plugin)
		next.Foreign = next.Foreign || o.result.Foreign && !next.Initialized
		mayWorkElsewhere := o.mayBeNodeFault() && s.mayLeave(a.NodeID)
		isGone := errdefs.IsNotFound(o.err) && !mayWorkElsewhere
		next.Missing = isGone || errdefs.IsDataLoss(o.err)
		if o.verb == volumerpc.MountDisk && !errdefs.IsUnavailable(o.err) {
			a.State = volumespec.Attaching // it may have been detached without shoal
		}
		if o.mayBeNodeFault() {
			s.noteRefusal(&next, &a)
		}
	case o.verb == volumerpc.DetachDisk:
		return put(s.disk.WithoutAttachment(a.NodeID))
	case o.verb == volumerpc.UnmountDisk:
		a = a.Detaching(state.DetachUnmounted)
	case o.verb == volumerpc.AttachDisk: // the error stays until the mount has succeeded too
		a.State = volumespec.Attached
		a.Context = o.result.PublishContext
		a.FailingSince = time.Time{}
		if next.IsExclusive() {
			next.LostNodes = nil
		}
	default:
		a.State = volumespec.Mounted
		a.Error = ""
		a.Evicted = nil
		a.CheckedWith = cmp.Or(o.driverTask, a.CheckedWith)
		next.Initialized = true
		next.Foreign = false
		next.Missing = false
	}
	return s.putIfChanged(next.WithAttachment(a))
}
