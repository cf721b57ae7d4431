package state

import (
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindDisk is the kind of Disk.
const KindDisk Kind = "disk"

// Disk records what a CSI driver has done, or may have done, for one location. It is written before each
// call, so that any leader can repeat that. The disk may exist before it has a Handle.
type Disk struct {
	LocationID string
	swarm.Meta
	volumespec.Disk
	Parameters volumespec.DiskParameters
	Name       string // of its first volume
	Epoch      uint64 `json:",omitempty"` // the recovery epoch in which it was requested

	// Initialized means that it has the directory of the data, so that an empty disk is a fault.
	Initialized bool `json:",omitempty"`
	// Foreign means that the driver has returned the storage of another volume, which must not be deleted.
	Foreign bool `json:",omitempty"`
	// Missing means that the last call did not find the disk or its data.
	Missing bool `json:",omitempty"`
	// Expanding means that a node has yet to grow the file system.
	Expanding bool `json:",omitempty"`

	Attachments []DiskAttachment `json:",omitempty"`
	// LostNodes were removed after a restore of the cluster, without having reported whether they have the disk.
	LostNodes []DiskAttachment `json:",omitempty"`

	Error       string `json:",omitempty"` // of the last attempt to create or delete it
	ResizeError string `json:",omitempty"`

	LastFault *DiskFault `json:",omitempty"`

	// Metadata are the parameters that name its claim. They are stored, because a creation must be repeated unchanged.
	Metadata map[string]string `json:",omitempty"`
	// ResizeBytes is the size of the last call to expand it, to which ResizeError may refer.
	ResizeBytes int64 `json:",omitempty"`
	// Refusals are the nodes that get no task with the disk for now, oldest first.
	Refusals []DiskRefusal `json:",omitempty"`
}

// DiskRefusal is a node to which a driver has repeatedly failed to attach a disk.
type DiskRefusal struct {
	NodeID  string
	At      time.Time
	Message string
}

// DiskFault is the failure of a mount under running tasks.
type DiskFault struct {
	At       time.Time
	Hostname string
	Message  string
}

// DiskAttachment is a node that may have access to a disk. It outlives the node's record.
type DiskAttachment struct {
	// ID tells the node that a mount of an earlier attachment is stale.
	ID         string
	NodeID     string
	Hostname   string
	NodeHandle string // the driver's node ID
	State      volumespec.AttachmentState
	// Direct means that the driver has no attach step.
	Direct  bool              `json:",omitempty"`
	Context map[string]string `json:",omitempty"` // the driver's publish context
	Reason  DetachReason      `json:",omitempty"`
	Error   string            `json:",omitempty"` // of the last call
	// Evicted are the IDs of the tasks that must stop, because their mount has failed.
	Evicted []string `json:",omitempty"`
	// FailingSince is when attaching first failed in a way that another node might not.
	FailingSince time.Time `json:",omitzero"`
	// CheckedWith is the ID of the driver's task under which the mount has last worked. A FUSE mount ends with that task.
	CheckedWith string `json:",omitempty"`
}

// DetachReason is why a disk may be detached.
type DetachReason string

// The reasons.
const (
	DetachUnmounted DetachReason = "unmounted" // the node has confirmed that
	DetachNodeOff   DetachReason = "node-off"  // a user or a fence has powered it off
	DetachForced    DetachReason = "forced"    // it may still be running
)

// Kind implements Object.
func (*Disk) Kind() Kind { return KindDisk }

// Key implements Object.
func (d *Disk) Key() string { return d.LocationID }

func (d *Disk) meta() *swarm.Meta { return &d.Meta }

func diskKind() kindSpec[*Disk] {
	return kindSpec[*Disk]{
		lowDisk: allowCreate,
		indexes: []index[*Disk]{newMultiIndex(func(d *Disk, yield func(string)) {
			for _, a := range d.Attachments {
				yield(a.NodeID)
			}
		})},
	}
}

// Disk returns the disk of a location, or nil. Whoever may see the location may see its disk.
func (v *View) Disk(locationID string) *Disk { return tableGet(v.Whole().tables.disks, locationID) }

// Disks yields all disks.
func (v *View) Disks() iter.Seq[*Disk] { return tablePrefix(v.tables.disks, "") }

// DisksOfNode yields the disks that have an attachment to a node, in any state.
func (v *View) DisksOfNode(nodeID string) iter.Seq[*Disk] {
	return indexEqual(v.tables.disks.indexes[0], nodeID)
}

// VolumeOfDisk returns the volume that has a location on a disk, or nil.
func (v *View) VolumeOfDisk(locationID string) *PersistentVolume {
	return first(indexEqual(v.tables.persistentVolumes.indexes[volumeByDisk], locationID))
}

// AttachmentTo returns the attachment to a node. d may be nil.
func (d *Disk) AttachmentTo(nodeID string) (DiskAttachment, bool) {
	if d == nil {
		return DiskAttachment{}, false
	}
	for _, a := range d.Attachments {
		if a.NodeID == nodeID {
			return a, true
		}
	}
	return DiskAttachment{}, false
}

// RefusalOf returns why a node cannot have the disk for now, or "". d may be nil.
func (d *Disk) RefusalOf(nodeID string) string {
	if d == nil {
		return ""
	}
	for _, r := range d.Refusals {
		if r.NodeID == nodeID {
			return r.Message
		}
	}
	return ""
}

// WithAttachment returns a copy of d in which a is the attachment to its node.
func (d *Disk) WithAttachment(a DiskAttachment) *Disk {
	next := *d
	next.Attachments = slices.Clone(d.Attachments)
	if i := slices.IndexFunc(d.Attachments, func(o DiskAttachment) bool { return o.NodeID == a.NodeID }); i >= 0 {
		next.Attachments[i] = a
	} else {
		next.Attachments = append(next.Attachments, a)
	}
	return &next
}

// WithoutAttachment returns a copy of d that has no attachment to a node.
func (d *Disk) WithoutAttachment(nodeID string) *Disk {
	next := *d
	next.Attachments = slices.DeleteFunc(slices.Clone(d.Attachments), func(a DiskAttachment) bool { return a.NodeID == nodeID })
	return &next
}

// IsExclusive reports whether only one node at a time may have the disk. d may be nil.
func (d *Disk) IsExclusive() bool { return d != nil && d.Parameters.Mode == volumespec.DiskExclusive }

// IsSmallerThan reports whether the disk exists, and must be expanded to have a size.
func (d *Disk) IsSmallerThan(size int64) bool {
	return d.Handle != "" && size > max(d.Parameters.Size, d.Capacity)
}

// MayExpand is false while a disk is attached, if its driver expands only detached ones.
func (v *View) MayExpand(d *Disk) bool {
	controller := v.ControllerOf(d.Parameters.Plugin)
	return len(d.Attachments) == 0 || controller == nil || !controller.ExpandsOffline
}

// Detaching returns the attachment after the decision to end it, which is final.
func (a DiskAttachment) Detaching(reason DetachReason) DiskAttachment {
	a.State = volumespec.Detaching
	a.Reason = reason
	a.Error = ""
	return a
}

// MayBeMounted reports whether the node may still write to the disk.
func (a DiskAttachment) MayBeMounted() bool {
	return a.Reason != DetachUnmounted && a.Reason != DetachNodeOff
}
