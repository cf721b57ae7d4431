package binding

import (
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// The messages of a lost volume.
const (
	Missing  = "its data is missing on the node"
	Replaced = "the node has a different volume with this name"
	SetAside = "its data was set aside after the cluster's backup was made"
)

func lostMessages() map[state.VolumeReason]string {
	return map[state.VolumeReason]string{state.VolumeMissing: Missing, state.VolumeReplaced: Replaced, state.VolumeSetAside: SetAside}
}

// MarkLost sets the phase, the message and the reason of a lost volume.
func MarkLost(p *state.PersistentVolume, reason state.VolumeReason) {
	p.SetPhase(volumespec.Lost, lostMessages()[reason])
	p.Reason = reason
}
