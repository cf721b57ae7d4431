package volume

import (
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

func TestOnlyAnonymousVolumesExpireWhenFound(t *testing.T) {
	now := time.Now()
	for path, want := range map[string]time.Time{"": {}, "/db/data": now.Add(volumespec.TrashTime)} {
		p := &state.PersistentVolume{Phase: volumespec.Trashed}
		describeAnonymous(p, &volumerpc.Label{Trashed: true, AnonymousPath: path}, now)
		if !p.DeleteAt.Equal(want) {
			t.Errorf("%q: expires at %v, want %v", path, p.DeleteAt, want)
		}
	}
}

func TestOnlyAnonymousVolumesLeaveTheTrashWithTheirData(t *testing.T) {
	for name, c := range map[string]struct {
		locationID string
		phase      volumespec.Phase
		seen       volumerpc.Observation
		want       bool
	}{
		"deleted by its node": {locationID: "anonymous-1", phase: volumespec.Trashed, want: true},
		"still there":         {locationID: "anonymous-1", phase: volumespec.Trashed, seen: volumerpc.Observation{SetAside: true}},
		"undeleted":           {locationID: "anonymous-1", phase: volumespec.Ready},
		"another volume":      {locationID: "l1", phase: volumespec.Trashed},
	} {
		p := &state.PersistentVolume{Phase: c.phase, Inactive: true, Location: volumespec.Location{ID: c.locationID}}
		if got := isDisplaced(p, c.seen); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
