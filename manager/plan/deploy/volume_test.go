package deploy

import (
	"testing"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestAFileWithdrawsOnlyARefusedSize(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*state.Disk)
		want bool
	}{
		"the expansion is refused": {func(*state.Disk) {}, true},
		"the creation is refused":  {func(d *state.Disk) { *d = state.Disk{LocationID: "l1", Error: "quota"} }, true},
		"it is growing":            {func(d *state.Disk) { d.ResizeError = "" }, false},
		"it waits to be detached":  {func(d *state.Disk) { d.ResizeBytes = 0 }, false},
		"it has grown before":      {func(d *state.Disk) { d.Parameters.Size = 20 }, false},
	} {
		storage := volumespec.Storage{Driver: volumespec.CSI, Plugin: "cloud"}
		claim := &state.VolumeClaim{Spec: volumespec.Claim{Name: "data", Class: "cloud", Access: volumespec.SingleNode, Size: 50}}
		disk := &state.Disk{LocationID: "l1", Handle: "disk", ResizeError: "quota", ResizeBytes: 50}
		disk.Parameters = volumespec.DiskParameters{Size: 10, Mode: volumespec.DiskExclusive}
		c.edit(disk)
		store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, claim, disk,
			&state.VolumeClass{Spec: volumespec.Class{Name: "cloud", Storage: storage}},
			&state.PersistentVolume{
				ID: "v1", Name: "data", Claimed: true, Phase: volumespec.Ready, Location: binding.NewLocation("l1", "data", "", storage, 50),
			})
		if got := mayLowerSize(store.View(), claim, 10); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
