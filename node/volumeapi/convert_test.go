package volumeapi

import (
	"testing"

	"github.com/docker/docker/api/types/volume"
	"github.com/google/go-cmp/cmp"

	"shoal/api/volumespec"
)

func TestDiskAsClusterVolume(t *testing.T) {
	zone := []volume.Topology{{Segments: map[string]string{"zone": "a"}}}
	required := &volume.TopologyRequirement{Requisite: zone}
	var c volumespec.ClaimStatus
	if err := apply(&c.Claim, &volume.ClusterVolumeSpec{AccessibilityRequirements: required}); err != nil {
		t.Fatal(err)
	}
	c.Volumes = []volumespec.Volume{{Location: volumespec.Location{Storage: volumespec.Storage{Driver: volumespec.CSI}}}}
	if info := present(c).ClusterVolume.Info; info != nil {
		t.Errorf("a disk that does not exist yet has %+v", info)
	}
	c.Volumes[0].Disk = &volumespec.DiskStatus{
		Handle: "42", Capacity: 10, Topology: c.Topology.Requisite,
		Attachments: []volumespec.AttachmentStatus{{NodeID: "n1", State: volumespec.Attaching}},
	}
	got := present(c).ClusterVolume
	want := []any{
		required, &volume.Info{VolumeID: "42", CapacityBytes: 10, AccessibleTopology: zone},
		[]*volume.PublishStatus{{NodeID: "n1", State: volume.StatePending}},
	}
	if diff := cmp.Diff(want, []any{got.Spec.AccessibilityRequirements, got.Info, got.PublishStatus}); diff != "" {
		t.Error(diff)
	}
}
