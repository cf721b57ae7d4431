package volumeapi

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// apply changes a claim as a Docker spec describes. It accepts the access type block,
// which the docker CLI sends by default, although tasks always get a directory.
func apply(c *volumespec.Claim, spec *volume.ClusterVolumeSpec) error {
	mode, capacity := cmp.Or(spec.AccessMode, &volume.AccessMode{}), cmp.Or(spec.CapacityRange, &volume.CapacityRange{})
	access, err := volumespec.DockerAccess(string(mode.Scope), string(mode.Sharing))
	switch mount := mode.MountVolume; {
	case err != nil:
		return apierr.Invalid("invalid AccessMode: %v", err)
	case len(spec.Secrets) > 0:
		return apierr.Invalid("Secrets are not supported for one volume; remove them, and give the volume's class a --secret")
	case mount != nil && (mount.FsType != "" || len(mount.MountFlags) > 0):
		return apierr.Invalid("FsType and MountFlags are not supported; the volume's class selects the file system")
	case min(capacity.RequiredBytes, capacity.LimitBytes) < 0 || capacity.LimitBytes != 0 && capacity.LimitBytes < capacity.RequiredBytes:
		return apierr.Invalid("invalid CapacityRange: sizes must not be negative, and LimitBytes must be 0 or at least RequiredBytes")
	}
	if spec.AccessMode != nil || c.Access == "" {
		c.Access = access
	}
	if t := spec.AccessibilityRequirements; t != nil && len(t.Requisite)+len(t.Preferred) > 0 {
		c.Topology = &volumespec.Topology{Requisite: toSegments(t.Requisite), Preferred: toSegments(t.Preferred)}
	}
	c.Size = cmp.Or(capacity.RequiredBytes, capacity.LimitBytes, c.Size)
	c.Group, c.Availability = spec.Group, string(spec.Availability)
	return nil
}

// present returns a claim as a cluster volume.
func present(c volumespec.ClaimStatus) *volume.Volume {
	scope, sharing := c.Access.Docker()
	cluster := &volume.ClusterVolume{
		ID:      c.ID,
		Version: swarm.Version{Index: c.Version}, CreatedAt: c.CreatedAt, UpdatedAt: c.UpdatedAt,
		Spec: volume.ClusterVolumeSpec{
			Group: c.Group, Availability: volume.Availability(cmp.Or(c.Availability, volumespec.Active)),
			AccessMode:    &volume.AccessMode{Scope: volume.Scope(scope), Sharing: volume.SharingMode(sharing), MountVolume: &volume.TypeMount{}},
			CapacityRange: &volume.CapacityRange{RequiredBytes: c.Size},
		},
	}
	if t := c.Topology; t != nil {
		cluster.Spec.AccessibilityRequirements = &volume.TopologyRequirement{Requisite: toTopologies(t.Requisite), Preferred: toTopologies(t.Preferred)}
	}
	for _, v := range c.Volumes {
		if v.Location.Traits().Attachable {
			presentDisk(cluster, v.Disk)
			continue
		}
		// The docker CLI shows a volume without a VolumeID as pending creation.
		cluster.Info = cmp.Or(cluster.Info, &volume.Info{VolumeID: v.ID, CapacityBytes: c.Size})
		if len(v.Tasks) > 0 {
			cluster.PublishStatus = append(cluster.PublishStatus, &volume.PublishStatus{NodeID: v.Location.NodeID, State: volume.StatePublished})
		}
	}
	return &volume.Volume{
		Name: c.Name, Driver: c.Class, Labels: c.Labels, Scope: "global", CreatedAt: c.CreatedAt.Format(time.RFC3339), ClusterVolume: cluster,
	}
}

// presentDisk adds what a CSI driver has reported. d may be nil.
func presentDisk(cluster *volume.ClusterVolume, d *volumespec.DiskStatus) {
	if d == nil || d.Handle == "" {
		return
	}
	cluster.Info = cmp.Or(cluster.Info, &volume.Info{
		VolumeID: d.Handle, CapacityBytes: d.Capacity, VolumeContext: d.Context, AccessibleTopology: toTopologies(d.Topology),
	})
	states := map[volumespec.AttachmentState]volume.PublishState{
		volumespec.Attaching: volume.StatePending,
		volumespec.Attached:  volume.StatePublished,
		volumespec.Mounted:   volume.StatePublished,
		volumespec.Detaching: volume.StatePendingUnpublish,
	}
	for _, a := range d.Attachments {
		cluster.PublishStatus = append(cluster.PublishStatus, &volume.PublishStatus{NodeID: a.NodeID, State: states[a.State]})
	}
}

func toSegments(topologies []volume.Topology) (domains []volumespec.Segments) {
	for _, t := range topologies {
		domains = append(domains, t.Segments)
	}
	return domains
}

func toTopologies(domains []volumespec.Segments) (topologies []volume.Topology) {
	for _, domain := range domains {
		topologies = append(topologies, volume.Topology{Segments: domain})
	}
	return topologies
}
