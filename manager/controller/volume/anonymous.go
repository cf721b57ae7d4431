package volume

import (
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// describeAnonymous completes the record of data that a node has taken from a container that it removed.
// Unlike other found data, its origin is known, so it expires.
func describeAnonymous(p *state.PersistentVolume, label *volumerpc.Label, now time.Time) {
	if label == nil || label.AnonymousPath == "" || p.Live() {
		return
	}
	p.Message = "the anonymous volume at " + label.AnonymousPath + " of a removed container"
	p.DeleteAt = binding.Expiry(p, now)
}

// isDisplaced reports whether p is an anonymous volume that its node has deleted from the trash, to make room for a newer one.
func isDisplaced(p *state.PersistentVolume, seen volumerpc.Observation) bool {
	isAnonymous := strings.HasPrefix(p.Location.ID, volumerpc.AnonymousPrefix)
	return isAnonymous && p.Phase == volumespec.Trashed && p.Inactive && !seen.Exists && !seen.SetAside
}
