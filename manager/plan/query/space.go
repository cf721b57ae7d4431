package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/docker/go-units"

	"shoal/raftstore/state"
)

// FullFileSystem describes the file system that a volume shares with others if that is
// nearly full, or returns "".
func FullFileSystem(v *state.View, p *state.PersistentVolume) string {
	l := p.Location
	storage := v.NodeStorage(l.NodeID)
	if storage == nil || !p.Reserves() || l.Traits().Preallocated || !slices.Contains(storage.Full, l.Path) {
		return ""
	}
	return FullPath(v, l.NodeID, l.Path)
}

// FullPath describes an element of NodeStorage.Full.
func FullPath(v *state.View, nodeID, path string) string {
	text := fmt.Sprintf("the file system of %s on node %s is full or nearly full",
		cmp.Or(path, "Docker's data root"), HostnameOf(v, nodeID))
	var bytes int64
	for s := range v.VolumeSnapshots("") {
		if s.Location.NodeID == nodeID && s.Location.Path == path {
			bytes += s.Bytes
		}
	}
	if bytes > 0 {
		text += "; snapshots and standby copies take up to " + units.BytesSize(float64(bytes))
	}
	return text
}
