package state

import (
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindVolumeOperation is the kind of VolumeOperation.
const KindVolumeOperation Kind = "volumeoperation"

// VolumeOperation is the journal of a long operation on volumes. Any leader continues it
// by repeating its current step.
type VolumeOperation struct {
	ID string
	swarm.Meta
	Type  string
	Step  string
	Parts []VolumePart `json:",omitempty"`
	// Background operations are started by a claim's policy. They do not set the
	// Operation of their volumes, so they block nothing.
	Background bool `json:",omitempty"`

	Snapshot   string                 `json:",omitempty"` // name of the one to take or restore
	Repository *volumespec.Repository `json:",omitempty"`
	BackupID   string                 `json:",omitempty"`
	Drain      *VolumeDrain           `json:",omitempty"`

	TakenAt  time.Time     `json:",omitzero"`  // the instant that the data shows
	HeldAt   time.Time     `json:",omitzero"`  // when the tasks were told to stop
	Running  int           `json:",omitempty"` // tasks at that time
	Downtime time.Duration `json:",omitempty"`

	Done   bool   `json:",omitempty"`
	Error  string `json:",omitempty"`
	Result string `json:",omitempty"`
	// Garbage is discarded once no call of the operation is in flight.
	Garbage []volumespec.Location `json:",omitempty"`

	// Failover marks a promotion that no user asked for. It switches only while its volumes are fenced.
	Failover bool `json:",omitempty"`
	// Damaged means that a verification failed because of the backup itself.
	Damaged bool `json:",omitempty"`

	// Check is the strongest one that the backup has passed so far, or the one that it has failed.
	Check volumespec.BackupCheck `json:",omitempty"`
	// CheckError is why a new backup could not be read back.
	CheckError  string        `json:",omitempty"`
	RestoreTime time.Duration `json:",omitempty"`
	// DrillServiceID is the service that a verification starts on the restored data.
	DrillServiceID string `json:",omitempty"`
	// Change is set if tasks wait for this snapshot, or for this restore of one.
	Change *DataChange `json:",omitempty" level:"6"`
	// Live means that a backup reads its volumes while they are in use, because no snapshot was possible.
	Live bool `json:",omitempty" level:"6"`
	// RepositoryFull means that a backup failed for lack of space there.
	RepositoryFull bool `json:",omitempty"`

	// Path is what a file restore writes back, relative to the root of the volume.
	Path string `json:",omitempty"`
}

// Superseded is the Error of a background operation that gave way to a user's.
const Superseded = "superseded by another operation"

// VolumePart is the share of one volume in an operation. Unused locations have no ID.
type VolumePart struct {
	VolumeID string
	Ref      string // for display
	// LocationID is the volume's at the start. The operation fails if it changes.
	LocationID string `json:",omitempty"`
	// Created means that the operation created the volume's record.
	Created bool `json:",omitempty"`

	From     volumespec.Location `json:",omitzero"`  // is only read, except that a file restore writes into it
	Snapshot volumespec.Location `json:",omitzero"`  // of From
	To       volumespec.Location `json:",omitzero"`  // receives Snapshot, From or a backup
	Bytes    int64               `json:",omitempty"` // an estimate until the data is copied

	// BackupID is the volume's own backup. That of the operation is the first part's, once all are stored.
	BackupID string `json:",omitempty"`
	// DataID becomes that of the volume's BackupRecord when the operation succeeds.
	DataID string `json:",omitempty"`
	// Class is set if a move changes the class of the volume.
	Class string `json:",omitempty"`
}

// VolumeDrain is a drain that takes a node's volumes along.
type VolumeDrain struct {
	NodeID string
	Before swarm.NodeAvailability // restored if the drain fails
	Moves  []string               `json:",omitempty"` // IDs of operations
}

// Kind implements Object.
func (*VolumeOperation) Kind() Kind { return KindVolumeOperation }

// Key implements Object.
func (o *VolumeOperation) Key() string { return o.ID }

func (o *VolumeOperation) meta() *swarm.Meta { return &o.Meta }

// Positions of the indexes in the table.
const (
	operationByVolume = iota
	operationActive
	operationHistory
)

func volumeOperationKind() kindSpec[*VolumeOperation] {
	return kindSpec[*VolumeOperation]{
		lowDisk: allowCreate,
		indexes: []index[*VolumeOperation]{
			newMultiIndex(func(o *VolumeOperation, yield func(string)) {
				for _, part := range o.Parts {
					yield(part.VolumeID)
				}
			}),
			newIndex(func(o *VolumeOperation) (string, bool) { return "", o.Active() }, nil),
			newIndex(func(o *VolumeOperation) (string, bool) { return "", !o.Active() && !o.Background }, nil),
		},
	}
}

// Active reports whether the operation has steps or garbage left.
func (o *VolumeOperation) Active() bool { return !o.Done || len(o.Garbage) > 0 }

// HasVolume reports whether one of the parts is about a volume.
func (o *VolumeOperation) HasVolume(id string) bool {
	return slices.ContainsFunc(o.Parts, func(part VolumePart) bool { return part.VolumeID == id })
}

// VolumeOperation returns the operation with this ID, or nil.
func (v *View) VolumeOperation(id string) *VolumeOperation {
	return tableGet(v.tables.volumeOperations, id)
}

// VolumeOperations yields the operations whose ID begins with prefix.
func (v *View) VolumeOperations(prefix string) iter.Seq[*VolumeOperation] {
	return tablePrefix(v.tables.volumeOperations, prefix)
}

// OperationsOfVolume yields the current and recent operations on a volume.
func (v *View) OperationsOfVolume(id string) iter.Seq[*VolumeOperation] {
	return indexEqual(v.tables.volumeOperations.indexes[operationByVolume], id)
}

// ActiveVolumeOperations yields the operations that have steps or garbage left.
func (v *View) ActiveVolumeOperations() iter.Seq[*VolumeOperation] {
	return indexEqual(v.tables.volumeOperations.indexes[operationActive], "")
}

// PastVolumeOperations yields the operations that users started and that are not active.
func (v *View) PastVolumeOperations() iter.Seq[*VolumeOperation] {
	return indexEqual(v.tables.volumeOperations.indexes[operationHistory], "")
}
