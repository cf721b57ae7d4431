package manager

import (
	"strings"
	"testing"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestVolumeHealth(t *testing.T) {
	failed := func(text string) *state.VolumeOperation {
		return &state.VolumeOperation{ID: "op", Type: "snapshot", Background: true, Done: true, Error: text, Parts: []state.VolumePart{{VolumeID: "id"}}}
	}
	for _, test := range []struct {
		volume state.PersistentVolume
		op     *state.VolumeOperation
		want   string
	}{
		{state.PersistentVolume{Claimed: true}, failed(""), ""},
		{state.PersistentVolume{Claimed: true}, failed(state.Superseded), ""},
		{state.PersistentVolume{Claimed: true}, failed("exit 3"), "volume data: its scheduled snapshot failed: exit 3"},
		{state.PersistentVolume{Claimed: true, Alert: 95}, failed(""), "over 95%"},
		{state.PersistentVolume{Claimed: true, Phase: volumespec.Lost, Message: "missing"}, failed(""), "missing"},
		{state.PersistentVolume{Phase: volumespec.Lost, Message: "missing, but unused"}, failed(""), ""},
	} {
		test.volume.ID, test.volume.Name = "id", "data"
		found := volumeHealth(statetest.View(&test.volume, test.op))
		if (len(found) == 0) != (test.want == "") || len(found) > 0 && !strings.Contains(found[0].Detail, test.want) {
			t.Errorf("got %+v, want %q", found, test.want)
		}
	}
}
