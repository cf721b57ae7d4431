package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// KindVolumeSnapshot is the kind of VolumeSnapshot.
const KindVolumeSnapshot Kind = "volumesnapshot"

// VolumeSnapshot is a complete, consistent copy of a volume. It stays on its node when
// the volume moves, and is deleted after the volume.
type VolumeSnapshot struct {
	ID string
	swarm.Meta
	VolumeID  string
	Name      string
	Location  volumespec.Location
	TakenAt   time.Time
	Bytes     int64 `json:",omitempty"`
	Scheduled bool  `json:",omitempty"`
	Standby   bool  `json:",omitempty"` // the copy that promotion uses; not listed as a snapshot

	// SourceID is the location that a complete standby copy was made from. StartedAt precedes
	// TakenAt, and is by the leader's clock instead of the node's.
	SourceID  string    `json:",omitempty"`
	StartedAt time.Time `json:",omitzero"`

	// Change is set if the snapshot was taken automatically before one.
	Change *DataChange `json:",omitempty" level:"6"`
}

// Kind implements Object.
func (*VolumeSnapshot) Kind() Kind { return KindVolumeSnapshot }

// Key implements Object.
func (s *VolumeSnapshot) Key() string { return s.VolumeID + "/" + s.ID }

func (s *VolumeSnapshot) meta() *swarm.Meta { return &s.Meta }

func volumeSnapshotKind() kindSpec[*VolumeSnapshot] {
	return kindSpec[*VolumeSnapshot]{
		lowDisk: allowCreate,
		name:    func(s *VolumeSnapshot) string { return s.Name },
	}
}

// VolumeSnapshots yields the snapshots of a volume, or of all volumes for "".
func (v *View) VolumeSnapshots(volumeID string) iter.Seq[*VolumeSnapshot] {
	if volumeID != "" {
		volumeID += "/"
	}
	return tablePrefix(v.tables.volumeSnapshots, volumeID)
}
