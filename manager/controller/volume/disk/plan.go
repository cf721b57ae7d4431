package disk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func put(o state.Object) []state.Change { return []state.Change{state.Put(o)} }

// decide returns the next change that needs no call, or nil.
func (s *subject) decide() []state.Change {
	if s.isOnHold() {
		return nil
	}
	for _, step := range []func() []state.Change{
		s.listOrphan, s.forget, s.request, s.followClass, s.expireRefusals, s.endAttachment, s.beginAttachment, s.updateVolume,
	} {
		if changes := step(); changes != nil {
			return changes
		}
	}
	return nil
}

// listOrphan puts a disk without a volume in the trash, where it stays until a user decides.
func (s *subject) listOrphan() []state.Change {
	d := s.disk
	if d == nil || s.volume != nil || s.isTarget {
		return nil
	}
	storage := volumespec.Storage{Driver: volumespec.CSI, Plugin: d.Parameters.Plugin}
	return put(&state.PersistentVolume{
		ID: binding.DeriveID("disk", d.LocationID), Name: d.Name, Phase: volumespec.Trashed, Inactive: true,
		Location: binding.NewLocation(d.LocationID, d.Name, "", storage, d.Parameters.Size), Message: "the disk of an operation that may have finished",
	})
}

// forget ends a deletion that leaves nothing for a driver to do.
func (s *subject) forget() []state.Change {
	d := query.Deref(s.disk)
	if !s.isDeleting() || len(d.Attachments) > 0 {
		return nil
	}
	if isOwn := s.disk != nil && !s.location.External && !d.Foreign; isOwn {
		return nil
	}
	return s.deleteRecords()
}

func (s *subject) deleteRecords() []state.Change {
	return []state.Change{state.Delete(state.KindDisk, s.location.ID), state.Delete(state.KindPersistentVolume, s.volume.ID)}
}

// request records a new disk in the topology of its first node.
func (s *subject) request() []state.Change {
	if s.disk != nil || s.newDisk() == nil {
		return nil
	}
	return put(s.newDisk())
}

// newDisk returns nil if no node with the driver needs the disk.
func (s *subject) newDisk() *state.Disk {
	if len(s.users) == 0 || s.owner == nil || s.location.External {
		return nil
	}
	node := s.v.PluginOn(s.users[0], s.location.Plugin).Node
	if node == nil {
		return nil
	}
	d := &state.Disk{LocationID: s.location.ID, Name: s.owner.Name, Parameters: s.parameters(), Epoch: s.v.Cluster().Era}
	if len(node.Topology) > 0 {
		d.Topology = []volumespec.Segments{node.Topology}
	}
	d.Metadata = s.metadata()
	return d
}

// metadata returns the parameters that Kubernetes adds with --extra-create-metadata, from which drivers derive labels.
func (s *subject) metadata() map[string]string {
	stack := query.Deref(s.v.ClaimOf(s.owner)).Spec.Labels[stackspec.Label]
	return map[string]string{
		"csi.storage.k8s.io/pvc/name":      strings.TrimSuffix(s.owner.Name+"."+s.owner.Replica, "."),
		"csi.storage.k8s.io/pvc/namespace": cmp.Or(stack, "default"),
		"csi.storage.k8s.io/pv/name":       "shoal-" + s.location.ID,
	}
}

// followClass applies the changes of the class and the claim that an existing disk allows, so that a mistake can be corrected.
func (s *subject) followClass() []state.Change {
	if s.disk == nil {
		return nil
	}
	next := *s.disk
	if class, exists := s.class(); exists {
		next.Parameters.MountOptions = class.MountOptions
		if !next.Initialized { // later, the secret may be the key of an encrypted disk
			next.Parameters.Secret = class.Secret
			next.Parameters.FSType = class.FSType
		}
		if next.Handle == "" && next.Error != "" {
			next.Parameters.Options = class.Options
			next.Parameters.Size = min(next.Parameters.Size, s.location.Size) // a larger disk satisfies it too
		}
	}
	if s.location.External && len(next.Attachments) == 0 {
		next.Parameters.Mode = s.mode()
	}
	switch {
	case !s.isTooSmall() && !next.Expanding:
		next.ResizeError = ""
	case s.isTooSmall() && !s.v.MayExpand(s.disk):
		next.ResizeError = "CSI driver " + s.location.Plugin + " expands only detached disks; scale the volume's services to 0 until it has grown"
	}
	return s.putIfChanged(&next)
}

func (s *subject) putIfChanged(next *state.Disk) []state.Change {
	if state.SameJSON(next, s.disk) {
		return nil
	}
	return put(next)
}

func (s *subject) isTooSmall() bool {
	isLive := s.volume != nil && s.volume.Live()
	return isLive && s.disk.IsSmallerThan(s.location.Size)
}

// endAttachment takes the steps towards a detach that need no call.
func (s *subject) endAttachment() []state.Change {
	for _, a := range query.Deref(s.disk).Attachments {
		// A host that joins again keeps its ID in the driver, and a detach would take the disk from the new node.
		isTakenOver := slices.ContainsFunc(s.disk.Attachments, func(o state.DiskAttachment) bool {
			return o.NodeHandle == a.NodeHandle && o.State != volumespec.Detaching
		})
		needsCall := !a.Direct && (s.disk.IsExclusive() || !isTakenOver)
		switch {
		case a.State == volumespec.Detaching && !needsCall:
			return put(s.disk.WithoutAttachment(a.NodeID))
		case a.State != volumespec.Detaching && s.mayForce(a):
			return put(s.disk.WithAttachment(a.Detaching(state.DetachForced)))
		}
	}
	return nil
}

// mayForce reports whether a disk is to be detached although its node has not unmounted it.
func (s *subject) mayForce(a state.DiskAttachment) bool {
	if fence := s.v.FenceOf(s.volume); fence != nil {
		return fence.NodeID == a.NodeID && binding.Fence(s.v, s.volume) == volumespec.FenceDetach && !a.Direct
	}
	node := s.v.Node(a.NodeID)
	if s.isDeleting() {
		return binding.Down(node)
	}
	isReserved := a.NodeID == s.location.NodeID || s.disk.IsExclusive() && !s.isInUseWhereReserved()
	return node == nil && !isReserved
}

// isInUseWhereReserved reports whether the volume's node has the disk and runs tasks on it.
// Another attachment of an exclusive disk is then only a record from a restored backup.
func (s *subject) isInUseWhereReserved() bool {
	nodeID := s.location.NodeID
	_, isAttached := s.disk.AttachmentTo(nodeID)
	return isAttached && s.isReachable(nodeID) && len(s.tasks[nodeID]) > 0 && !s.isAwaited[nodeID]
}

// beginAttachment records the intent to attach, with the driver's ID of the node.
func (s *subject) beginAttachment() []state.Change {
	d := s.disk
	if d == nil || d.Handle == "" || d.IsExclusive() && len(d.Attachments) > 0 {
		return nil
	}
	for _, nodeID := range s.users {
		_, exists := d.AttachmentTo(nodeID)
		node := s.v.PluginOn(nodeID, s.location.Plugin).Node
		if !exists && node != nil && s.wants(nodeID) && s.isReachable(nodeID) {
			return put(d.WithAttachment(newAttachment(s.v, d, nodeID, node.Handle)))
		}
	}
	return nil
}

func newAttachment(v *state.View, d *state.Disk, nodeID, handle string) state.DiskAttachment {
	return state.DiskAttachment{
		ID: fmt.Sprint(v.Cluster().Era, ".", v.Index()), NodeID: nodeID, Hostname: v.Hostname(nodeID), NodeHandle: handle,
		State: volumespec.Attaching, Direct: isDirect(v, nodeID, d.Parameters.Plugin),
	}
}

// updateVolume reserves the volume for the node that may have its disk mounted, and for no other.
func (s *subject) updateVolume() []state.Change {
	p := s.volume
	if p == nil {
		return nil
	}
	next := *p
	if p.Phase != volumespec.Lost && p.Inactive == p.Live() {
		next.Inactive = !p.Live()
		return put(&next)
	}
	if reserved := p.Location.NodeID; reserved != "" {
		a, exists := s.disk.AttachmentTo(reserved)
		isHeld := exists && a.MayBeMounted() || slices.Contains(s.users, reserved)
		if isHeld || s.v.FenceOf(p) != nil {
			return nil
		}
		return put(binding.Released(p))
	}
	for _, a := range query.Deref(s.disk).Attachments {
		if s.disk.IsExclusive() && a.MayBeMounted() {
			next.Location.NodeID = a.NodeID
			next.Hostname = a.Hostname
			return put(&next)
		}
	}
	return nil
}
