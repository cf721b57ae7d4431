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
	switch topology, mount := spec.AccessibilityRequirements, mode.MountVolume; {
	case err != nil:
		return apierr.Invalid("invalid AccessMode: %v", err)
	case topology != nil && len(topology.Requisite)+len(topology.Preferred) > 0:
		return apierr.Invalid(`topology requirements are not supported; restrict the nodes with "shoal volume class create --constraint"`)
	case len(spec.Secrets) > 0:
		return apierr.Invalid("Secrets are not supported, because only CSI plugins use them; remove them")
	case mount != nil && (mount.FsType != "" || len(mount.MountFlags) > 0):
		return apierr.Invalid("FsType and MountFlags are not supported; the volume's class selects the file system")
	case min(capacity.RequiredBytes, capacity.LimitBytes) < 0 || capacity.LimitBytes != 0 && capacity.LimitBytes < capacity.RequiredBytes:
		return apierr.Invalid("invalid CapacityRange: sizes must not be negative, and LimitBytes must be 0 or at least RequiredBytes")
	}
	if spec.AccessMode != nil || c.Access == "" {
		c.Access = access
	}
	c.Size = cmp.Or(capacity.RequiredBytes, capacity.LimitBytes, c.Size)
	c.Group, c.Availability = spec.Group, string(spec.Availability)
	return nil
}

// present returns a claim as a cluster volume.
func present(c volumespec.ClaimStatus) *volume.Volume {
	scope, sharing := c.Access.Docker()
	cluster := &volume.ClusterVolume{
		ID:   c.ID,
		Meta: swarm.Meta{Version: swarm.Version{Index: c.Version}, CreatedAt: c.CreatedAt, UpdatedAt: c.UpdatedAt},
		Spec: volume.ClusterVolumeSpec{
			Group: c.Group, Availability: volume.Availability(cmp.Or(c.Availability, volumespec.Active)),
			AccessMode:    &volume.AccessMode{Scope: volume.Scope(scope), Sharing: volume.SharingMode(sharing), MountVolume: &volume.TypeMount{}},
			CapacityRange: &volume.CapacityRange{RequiredBytes: c.Size},
		},
	}
	for _, v := range c.Volumes {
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
