package volumerpc

import (
	"context"
	"time"

	"shoal/api/volumespec"
)

// DiskAgent extends an Agent with the CSI drivers that run on its node.
type DiskAgent interface {
	// CallDriver returns the driver's error with the errdefs kind of its gRPC code.
	// After any error, the call may have had its effect.
	CallDriver(context.Context, DiskRequest) (DiskResult, error)
	// NoteDisks replaces the notes of the node's DiskRecords, by location ID. A nil note deletes its record.
	NoteDisks(context.Context, map[string]*DiskNote) error
}

// DiskVerb names a call to a driver.
type DiskVerb string

// The calls to the controller role.
const (
	PingController DiskVerb = "reach"
	CreateDisk     DiskVerb = "create"
	DeleteDisk     DiskVerb = "delete"
	AttachDisk     DiskVerb = "attach"
	DetachDisk     DiskVerb = "detach"
	ExpandDisk     DiskVerb = "expand"
	FindDisk       DiskVerb = "find"
	ListDisks      DiskVerb = "list"
)

// The calls to the node role.
const (
	// MountDisk must be repeated within MountTime while no task uses the disk. A repetition checks the mount.
	MountDisk DiskVerb = "mount"
	// UnmountDisk is ErrUnavailable while a container uses the disk.
	UnmountDisk DiskVerb = "unmount"
	GrowDisk    DiskVerb = "grow" // its file system
)

const (
	// DriverTimeout limits one call.
	DriverTimeout = 2 * time.Minute
	// MountTime is how long a node keeps an unused disk mounted.
	MountTime = 30 * time.Second
)

// DiskRequest is one call to a driver. Never log it.
type DiskRequest struct {
	Verb DiskVerb
	DiskRecord
	Secrets map[string]string `json:",omitempty"`

	// Uptime is the result of the PingController that precedes each call to the controller role. The
	// node refuses a call that was delayed since, because the leader may have undone it through another node.
	Uptime time.Duration `json:",omitempty"`

	// Unmounted and NodeOff say why DetachDisk is safe. Without either, it is forced.
	Unmounted bool `json:",omitempty"`
	NodeOff   bool `json:",omitempty"`

	AttachmentID   string            `json:",omitempty"`
	PublishContext map[string]string `json:",omitempty"`
	// Tasks are the IDs of those that may start on this mount.
	Tasks []string `json:",omitempty"`
	// Initialize allows an empty disk, and creates the directory of its data.
	Initialize bool `json:",omitempty"`
	// Recheck means that the driver has restarted, so earlier checks of the mount do not count.
	Recheck bool `json:",omitempty"`
}

// DiskResult has the fields of its request's verb.
type DiskResult struct {
	Uptime         time.Duration     `json:",omitempty"`
	Disk           volumespec.Disk   `json:",omitzero"`
	Disks          []volumespec.Disk `json:",omitempty"`
	PublishContext map[string]string `json:",omitempty"`
	NeedsGrowing   bool              `json:",omitempty"` // GrowDisk must follow
	// Foreign means that the disk holds another volume, and was not mounted.
	Foreign bool `json:",omitempty"`
	// Fault is why a mount has stopped working. It is replaced once its containers have stopped.
	Fault string `json:",omitempty"`
	// Hung means that a mount which has worked does not respond. Its containers keep running.
	Hung bool `json:",omitempty"`
}

// DiskRecord is what a node remembers of a disk that it has mounted. A restored cluster cannot read
// the labels of detached disks, so it learns from these records what it has missed.
type DiskRecord struct {
	Location   volumespec.Location
	Disk       volumespec.Disk
	Parameters volumespec.DiskParameters
	DiskNote
}

// DiskNote is the part of a DiskRecord that the leader keeps current.
type DiskNote struct {
	Label Label
	// NodeHandle is the driver's ID of the node, while the disk may be attached to it.
	NodeHandle string `json:",omitempty"`
}

// CallDriver implements DiskAgent.
func (c *Client) CallDriver(ctx context.Context, r DiskRequest) (DiskResult, error) {
	return call[DiskResult](ctx, c, "call-driver", r, nil)
}

// NoteDisks implements DiskAgent.
func (c *Client) NoteDisks(ctx context.Context, notes map[string]*DiskNote) error {
	return c.change(ctx, "note-disks", notes)
}
