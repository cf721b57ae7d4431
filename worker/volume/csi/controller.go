package csi

import (
	"context"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/containerd/errdefs"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

const (
	// maxDelay is the longest time between a ping and its call.
	maxDelay = 5 * time.Second
	// maxListed limits the disks of one listing.
	maxListed = 10000
)

// Control makes a call to the controller role. It refuses one while a former leader's is running for the same disk or node.
func (d *Drivers) Control(ctx context.Context, r volumerpc.DiskRequest) (result volumerpc.DiskResult, err error) {
	err = d.with(ctx, r, runspec.CSIController, func(c client) (err error) {
		uptime := time.Since(d.startedAt)
		switch {
		case r.Verb == volumerpc.PingController:
			result.Uptime = uptime
			return nil
		case (uptime - r.Uptime).Abs() > maxDelay:
			return apierr.Unavailable("the call has reached the node too late")
		case !d.begin(&r):
			return errdefs.ErrAborted.WithMessage("an earlier call has not finished")
		}
		defer d.end(&r)
		result, err = controller{spec.NewControllerClient(c), *c.controller}.call(ctx, r)
		return err
	})
	return result, err
}

// begin records a call, unless it conflicts with a running one.
func (d *Drivers) begin(r *volumerpc.DiskRequest) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for other := range d.running {
		isSameDisk := r.Location.ID != "" && r.Location.ID == other.Location.ID
		isSameNode := r.NodeHandle != "" && r.NodeHandle == other.NodeHandle
		if r.Parameters.Plugin == other.Parameters.Plugin && (isSameDisk || isSameNode) {
			return false
		}
	}
	d.running[r] = true
	return true
}

func (d *Drivers) end(r *volumerpc.DiskRequest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.running, r)
}

type controller struct {
	spec.ControllerClient
	volumespec.ControllerPlugin
}

func (c controller) call(ctx context.Context, r volumerpc.DiskRequest) (result volumerpc.DiskResult, err error) {
	switch r.Verb {
	case volumerpc.CreateDisk:
		result.Disk, err = c.create(ctx, r)
	case volumerpc.DeleteDisk:
		_, err = c.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.Disk.Handle, Secrets: r.Secrets})
	case volumerpc.AttachDisk:
		result.PublishContext, err = c.attach(ctx, r)
	case volumerpc.DetachDisk:
		err = c.detach(ctx, r)
	case volumerpc.ExpandDisk:
		return c.expand(ctx, r)
	case volumerpc.FindDisk:
		err = c.find(ctx, r)
	case volumerpc.ListDisks:
		result.Disks, err = c.list(ctx)
	default:
		err = apierr.Unavailable("this node does not support the call %q; upgrade it", r.Verb)
	}
	return result, err
}

// capability asks for one mount per node, which all of its tasks share. The engine makes that of a reader read-only.
func capability(p volumespec.DiskParameters) *spec.VolumeCapability {
	mode := map[volumespec.DiskMode]spec.VolumeCapability_AccessMode_Mode{
		volumespec.DiskExclusive: spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER,
		volumespec.DiskShared:    spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER,
		volumespec.DiskReadOnly:  spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY,
	}[p.Mode]
	return &spec.VolumeCapability{
		AccessType: &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{FsType: p.FSType, MountFlags: p.MountOptions}},
		AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode},
	}
}

// capacity returns nil for the driver's default size.
func capacity(p volumespec.DiskParameters) *spec.CapacityRange {
	if p.Size == 0 {
		return nil
	}
	return &spec.CapacityRange{RequiredBytes: p.Size}
}

func diskOf(v *spec.Volume) volumespec.Disk {
	disk := volumespec.Disk{Handle: v.GetVolumeId(), Capacity: v.GetCapacityBytes(), Context: v.GetVolumeContext()}
	for _, t := range v.GetAccessibleTopology() {
		disk.Topology = append(disk.Topology, t.GetSegments())
	}
	return disk
}

func (c controller) create(ctx context.Context, r volumerpc.DiskRequest) (volumespec.Disk, error) {
	if !c.CanCreate {
		return volumespec.Disk{}, apierr.NotImplemented(`the driver cannot create disks; add existing ones with "shoal volume register"`)
	}
	request := &spec.CreateVolumeRequest{
		Name: "shoal-" + r.Location.ID, CapacityRange: capacity(r.Parameters), Parameters: r.Parameters.Options, Secrets: r.Secrets,
		VolumeCapabilities: []*spec.VolumeCapability{capability(r.Parameters)},
	}
	if c.HasTopology && len(r.Disk.Topology) > 0 {
		place := []*spec.Topology{{Segments: r.Disk.Topology[0]}}
		request.AccessibilityRequirements = &spec.TopologyRequirement{Requisite: place, Preferred: place}
	}
	response, err := c.CreateVolume(ctx, request)
	disk := diskOf(response.GetVolume())
	if err == nil && disk.Handle == "" {
		return disk, apierr.Unavailable("the driver has returned no volume ID")
	}
	return disk, err
}

func (c controller) attach(ctx context.Context, r volumerpc.DiskRequest) (map[string]string, error) {
	if !c.CanAttach {
		return nil, nil
	}
	response, err := c.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{
		VolumeId: r.Disk.Handle, NodeId: r.NodeHandle, VolumeCapability: capability(r.Parameters), VolumeContext: r.Disk.Context, Secrets: r.Secrets,
	})
	return response.GetPublishContext(), err
}

func (c controller) detach(ctx context.Context, r volumerpc.DiskRequest) error {
	request := &spec.ControllerUnpublishVolumeRequest{
		VolumeId: r.Disk.Handle, NodeId: r.NodeHandle, Secrets: r.Secrets, Reason: spec.ControllerUnpublishVolumeRequest_NODE_CLEANUP_TIMEOUT,
	}
	isSafe := r.Unmounted || r.NodeOff
	switch {
	case !c.CanAttach && isSafe:
		return nil
	case !c.CanAttach:
		return apierr.NotImplemented("the driver cannot take a disk away from a node")
	case r.Unmounted:
		request.Reason = spec.ControllerUnpublishVolumeRequest_NODE_CLEANUP_SUCCEEDED
	case r.NodeOff:
		request.Reason = spec.ControllerUnpublishVolumeRequest_NODE_OUT_OF_SERVICE
	}
	_, err := c.ControllerUnpublishVolume(ctx, request)
	if isSafe && status.Code(err) == codes.NotFound { // the disk or the machine was deleted; that is no proof for a fence
		return nil
	}
	return err
}

func (c controller) expand(ctx context.Context, r volumerpc.DiskRequest) (volumerpc.DiskResult, error) {
	response, err := c.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
		VolumeId: r.Disk.Handle, CapacityRange: capacity(r.Parameters), VolumeCapability: capability(r.Parameters), Secrets: r.Secrets,
	})
	return volumerpc.DiskResult{Disk: volumespec.Disk{Capacity: response.GetCapacityBytes()}, NeedsGrowing: response.GetNodeExpansionRequired()}, err
}

// find checks that a disk exists.
func (c controller) find(ctx context.Context, r volumerpc.DiskRequest) error {
	_, err := c.ValidateVolumeCapabilities(ctx, &spec.ValidateVolumeCapabilitiesRequest{
		VolumeId: r.Disk.Handle, VolumeContext: r.Disk.Context, Secrets: r.Secrets, VolumeCapabilities: []*spec.VolumeCapability{capability(r.Parameters)},
	})
	if status.Code(err) == codes.Unimplemented {
		return nil
	}
	return err
}

func (c controller) list(ctx context.Context) (disks []volumespec.Disk, _ error) {
	if !c.CanList {
		return nil, apierr.NotImplemented("it lacks that capability; omit --all")
	}
	request := &spec.ListVolumesRequest{}
	for hasMore := true; hasMore && len(disks) < maxListed; {
		page, err := c.ListVolumes(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, entry := range page.GetEntries() {
			disks = append(disks, diskOf(entry.GetVolume()))
		}
		request.StartingToken = page.GetNextToken()
		hasMore = request.StartingToken != ""
	}
	return disks, nil
}
