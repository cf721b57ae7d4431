package main

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// nodeKey is in the publish context, so that the node role notices if that is not passed on.
const nodeKey = "node"

func (*driver) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	response := &csi.ControllerGetCapabilitiesResponse{}
	for _, call := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
		csi.ControllerServiceCapability_RPC_LIST_VOLUMES,
		csi.ControllerServiceCapability_RPC_EXPAND_VOLUME,
	} {
		response.Capabilities = append(response.Capabilities, &csi.ControllerServiceCapability{
			Type: &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: call}},
		})
	}
	return response, nil
}

func (d disk) volume() *csi.Volume {
	return &csi.Volume{VolumeId: d.id, CapacityBytes: d.size, AccessibleTopology: []*csi.Topology{topology(d.zone)}}
}

func (d *driver) CreateVolume(_ context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	zone := zoneFor(r.AccessibilityRequirements)
	size, err := sizeFor(r.CapacityRange, minBytes)
	err = cmp.Or(required("name", r.Name), required("the topology key "+zoneKey, zone),
		checkCapabilities(r.VolumeCapabilities...), checkParameters(r.Parameters), err)
	if err != nil {
		return nil, err
	}
	disk, err := d.store.create(r.Name, zone, r.Parameters, size)
	if err != nil {
		return nil, err
	}
	matches := disk.size == size && disk.zone == zone
	if !matches {
		return nil, status.Errorf(codes.AlreadyExists, "disk %s exists with %d bytes in zone %s", r.Name, disk.size, disk.zone)
	}
	return &csi.CreateVolumeResponse{Volume: disk.volume()}, nil
}

func (d *driver) DeleteVolume(_ context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	disk, err := d.store.find(r.VolumeId)
	if err != nil {
		return &csi.DeleteVolumeResponse{}, ignoreNotFound(err)
	}
	return &csi.DeleteVolumeResponse{}, d.store.remove(disk)
}

// ListVolumes returns short pages by default, so that callers have to follow the token.
func (d *driver) ListVolumes(_ context.Context, r *csi.ListVolumesRequest) (*csi.ListVolumesResponse, error) {
	ids, err := d.store.ids()
	if err != nil {
		return nil, err
	}
	start, found := slices.BinarySearch(ids, r.StartingToken)
	isValid := found || r.StartingToken == ""
	if !isValid {
		return nil, status.Error(codes.Aborted, "starting_token is invalid; list again without it")
	}
	response := &csi.ListVolumesResponse{}
	for i, id := range ids[start:] {
		if i == cmp.Or(int(r.MaxEntries), 2) {
			response.NextToken = id
			break
		}
		disk, err := d.store.find(id)
		if err != nil {
			return nil, err
		}
		response.Entries = append(response.Entries, &csi.ListVolumesResponse_Entry{Volume: disk.volume()})
	}
	return response, nil
}

func (d *driver) ValidateVolumeCapabilities(_ context.Context, r *csi.ValidateVolumeCapabilitiesRequest) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	_, err := d.store.find(r.VolumeId)
	if err := cmp.Or(required("volume_capabilities", len(r.VolumeCapabilities)), err); err != nil {
		return nil, err
	}
	if err := checkCapabilities(r.VolumeCapabilities...); err != nil {
		return &csi.ValidateVolumeCapabilitiesResponse{Message: status.Convert(err).Message()}, nil
	}
	confirmed := &csi.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: r.VolumeCapabilities}
	return &csi.ValidateVolumeCapabilitiesResponse{Confirmed: confirmed}, nil
}

func (d *driver) ControllerPublishVolume(_ context.Context, r *csi.ControllerPublishVolumeRequest) (*csi.ControllerPublishVolumeResponse, error) {
	disk, err := d.store.find(r.VolumeId)
	if err := cmp.Or(required("node_id", r.NodeId), checkCapabilities(r.VolumeCapability), err); err != nil {
		return nil, err
	}
	attached := attachedTo(r.NodeId)
	count, err := d.store.count(attached)
	exceedsLimit := d.maxDisks > 0 && count >= d.maxDisks && !disk.is(attached)
	switch {
	case err != nil:
		return nil, err
	case !d.store.hasNode(r.NodeId):
		return nil, status.Errorf(codes.NotFound, "node %s does not exist", r.NodeId)
	case d.zoneOf(r.NodeId) != disk.zone:
		return nil, status.Errorf(codes.InvalidArgument, "disk %s is in zone %s, and node %s is not", disk.id, disk.zone, r.NodeId)
	case exceedsLimit:
		return nil, status.Errorf(codes.ResourceExhausted, "node %s already has %d disks", r.NodeId, count)
	}
	if !disk.change(free, attached) {
		return nil, status.Errorf(codes.FailedPrecondition, "disk %s is in use; detach it first", disk.id)
	}
	return &csi.ControllerPublishVolumeResponse{PublishContext: map[string]string{nodeKey: r.NodeId}}, nil
}

// ControllerUnpublishVolume is stricter than the specification in requiring the node, which shoal must always name.
func (d *driver) ControllerUnpublishVolume(_ context.Context, r *csi.ControllerUnpublishVolumeRequest) (*csi.ControllerUnpublishVolumeResponse, error) {
	response := &csi.ControllerUnpublishVolumeResponse{}
	disk, err := d.store.find(r.VolumeId)
	if err := cmp.Or(err, required("node_id", r.NodeId)); err != nil {
		return response, ignoreNotFound(err)
	}
	if !disk.change(attachedTo(r.NodeId), detachingFrom(r.NodeId)) {
		return response, nil
	}
	if d.revoke {
		if err := disk.eachDevice(r.NodeId, revokeAccess); err != nil {
			return nil, err
		}
	}
	disk.change(detachingFrom(r.NodeId), free) // another instance may have finished first
	return response, nil
}

func (d *driver) ControllerExpandVolume(_ context.Context, r *csi.ControllerExpandVolumeRequest) (*csi.ControllerExpandVolumeResponse, error) {
	disk, err := d.store.find(r.VolumeId)
	if err := cmp.Or(required("capacity_range", r.CapacityRange), err); err != nil {
		return nil, err
	}
	size, err := sizeFor(r.CapacityRange, disk.size)
	if err != nil {
		return nil, err
	}
	return &csi.ControllerExpandVolumeResponse{CapacityBytes: size, NodeExpansionRequired: true}, os.Truncate(disk.image(), size)
}

func ignoreNotFound(err error) error {
	if status.Code(err) == codes.NotFound {
		return nil
	}
	return err
}
