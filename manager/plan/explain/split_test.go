package explain

import (
	"slices"
	"testing"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestSplitVolumesAreNotMovedToADrainedNode(t *testing.T) {
	a := &state.PersistentVolume{ID: "a", Name: "db", Phase: volumespec.Ready, Location: volumespec.Location{NodeID: "h2"}}
	b := &state.PersistentVolume{ID: "b", Name: "wal", Phase: volumespec.Ready, Location: volumespec.Location{NodeID: "h3"}}
	v := statetest.View(a, b, statetest.Node("h2"), statetest.Node("h3", statetest.Drained))
	for _, pair := range [][]*state.PersistentVolume{{a, b}, {b, a}} {
		var why finding
		explainSplit(v, pair, &why)
		if !slices.Equal(why.Fixes, []string{"shoal volume move wal --to h2"}) {
			t.Errorf("got %q", why.Fixes)
		}
	}
}
