package migrate

import (
	"shoal/raftstore/state"
)

// volumeReasons stores the reasons that version 0.2.0 has kept only as messages.
func volumeReasons(v *state.View) (changes []state.Change) {
	reasons := map[string]state.VolumeReason{
		"its data is missing on the node":                            state.VolumeMissing,
		"the node has a different volume with this name":             state.VolumeReplaced,
		"its data was set aside after the cluster's backup was made": state.VolumeSetAside,
	}
	for p := range v.PersistentVolumes("") {
		if p.Reason != "" || reasons[p.Message] == "" {
			continue
		}
		next := *p
		next.Reason = reasons[p.Message]
		changes = append(changes, state.Put(&next))
	}
	return changes
}
