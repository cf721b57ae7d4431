package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"
)

// KindVolume is the kind of Volume.
const KindVolume Kind = "volume"

// Volume is a cluster volume.
type Volume struct {
	volume.Volume
	swarm.Meta
}

// Kind implements Object.
func (*Volume) Kind() Kind { return KindVolume }

// Key implements Object.
func (v *Volume) Key() string { return v.Name }

func (v *Volume) meta() *swarm.Meta { return &v.Meta }

func volumeKind() kindSpec[*Volume] {
	return kindSpec[*Volume]{
		lowDisk: refuseCreate,
	}
}

// Volume returns the volume with this name, or nil.
func (v *View) Volume(name string) *Volume { return tableGet(v.tables.volumes, name) }

// Volumes yields all volumes by name.
func (v *View) Volumes() iter.Seq[*Volume] { return tablePrefix(v.tables.volumes, "") }
