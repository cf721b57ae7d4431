package binding

import (
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// The messages of a lost volume. Below state.LevelVolumeReason they are part of the stored format.
const (
	Missing  = "its data is missing on the node"
	Replaced = "the node has a different volume with this name"
	SetAside = "its data was set aside after the cluster's backup was made"
)

func lostMessages() map[state.VolumeReason]string {
	return map[state.VolumeReason]string{state.VolumeMissing: Missing, state.VolumeReplaced: Replaced, state.VolumeSetAside: SetAside}
}

// MarkLost sets the phase, the message and, if the cluster can store it, the reason of a lost volume.
func MarkLost(v *state.View, p *state.PersistentVolume, reason state.VolumeReason) {
	p.SetPhase(volumespec.Lost, lostMessages()[reason])
	if v.HasLevel(state.LevelVolumeReason) {
		p.Reason = reason
	}
}

// ReasonOf returns the reason of a volume. For a record that was written below
// state.LevelVolumeReason, it derives the reason from the message.
func ReasonOf(p *state.PersistentVolume) state.VolumeReason {
	if p.Reason != "" || p.Message == "" {
		return p.Reason
	}
	for reason, message := range lostMessages() {
		if p.Message == message {
			return reason
		}
	}
	return state.VolumeOther
}
