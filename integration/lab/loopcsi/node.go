package main

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func (*driver) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	stage := &csi.NodeServiceCapability_RPC{Type: csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME}
	expand := &csi.NodeServiceCapability_RPC{Type: csi.NodeServiceCapability_RPC_EXPAND_VOLUME}
	return &csi.NodeGetCapabilitiesResponse{Capabilities: []*csi.NodeServiceCapability{
		{Type: &csi.NodeServiceCapability_Rpc{Rpc: stage}},
		{Type: &csi.NodeServiceCapability_Rpc{Rpc: expand}},
	}}, nil
}

func (d *driver) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: d.node, MaxVolumesPerNode: d.maxDisks, AccessibleTopology: topology(d.zoneOf(d.node))}, nil
}

// NodeStageVolume accepts an existing mount even if its device has been revoked, as real drivers do.
func (d *driver) NodeStageVolume(_ context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	disk, err := d.store.find(r.VolumeId)
	err = cmp.Or(required("staging_target_path", r.StagingTargetPath), checkCapabilities(r.VolumeCapability), err,
		required("publish_context", r.PublishContext[nodeKey]))
	if err != nil {
		return nil, err
	}
	if isMounted(r.StagingTargetPath) {
		return &csi.NodeStageVolumeResponse{}, nil
	}
	device, err := disk.openDevice(d.node)
	if err != nil {
		return nil, err
	}
	defer device.Close()
	// In this order, a concurrent detach either finds the device or fails the check.
	if !disk.is(attachedTo(d.node)) {
		return nil, status.Errorf(codes.FailedPrecondition, "disk %s is not attached to node %s", disk.id, d.node)
	}
	// The shared kernel may still have this file system mounted for a previous node.
	options := append([]string{"nouuid"}, r.VolumeCapability.GetMount().GetMountFlags()...)
	mount := func(dir string) error {
		return run("mount", "-t", fsType, "-o", strings.Join(options, ","), device.Name(), dir)
	}
	if d.store.hasFault(disk.id, throughFUSE) {
		return &csi.NodeStageVolumeResponse{}, stageThroughFUSE(disk.id, r.StagingTargetPath, mount)
	}
	return &csi.NodeStageVolumeResponse{}, mount(r.StagingTargetPath)
}

func (*driver) NodeUnstageVolume(_ context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	if err := cmp.Or(required("volume_id", r.VolumeId), required("staging_target_path", r.StagingTargetPath)); err != nil {
		return nil, err
	}
	if err := unmount(r.StagingTargetPath); err != nil {
		return nil, err
	}
	return &csi.NodeUnstageVolumeResponse{}, releaseBacking(r.VolumeId)
}

func (*driver) NodePublishVolume(_ context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	if err := cmp.Or(required("volume_id", r.VolumeId), required("target_path", r.TargetPath), checkCapabilities(r.VolumeCapability)); err != nil {
		return nil, err
	}
	if !isMounted(r.StagingTargetPath) {
		return nil, status.Errorf(codes.FailedPrecondition, "disk %s is not staged", r.VolumeId)
	}
	if !isMounted(r.TargetPath) {
		_ = os.Mkdir(r.TargetPath, 0o755) // it may exist, and the mount reports any other failure
		if err := run("mount", "--bind", r.StagingTargetPath, r.TargetPath); err != nil {
			return nil, err
		}
	}
	if r.Readonly {
		return &csi.NodePublishVolumeResponse{}, unix.Mount("", r.TargetPath, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
	}
	return &csi.NodePublishVolumeResponse{}, nil
}

func (*driver) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if err := cmp.Or(required("volume_id", r.VolumeId), required("target_path", r.TargetPath)); err != nil {
		return nil, err
	}
	if err := unmount(r.TargetPath); err != nil {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, ignoreMissing(os.Remove(r.TargetPath))
}

func (d *driver) NodeExpandVolume(_ context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	disk, err := d.store.find(r.VolumeId)
	if err := cmp.Or(required("volume_path", r.VolumePath), err); err != nil {
		return nil, err
	}
	if !isMounted(r.VolumePath) {
		return nil, status.Errorf(codes.NotFound, "disk %s is not mounted at %s", disk.id, r.VolumePath)
	}
	if err := disk.eachDevice(d.node, refreshSize); err != nil {
		return nil, err
	}
	return &csi.NodeExpandVolumeResponse{CapacityBytes: disk.size}, run("xfs_growfs", "-d", r.VolumePath)
}

// isMounted does not stat the path, which fails after a revocation.
func isMounted(path string) bool {
	mounts, _ := os.ReadFile("/proc/self/mounts") // always readable
	return strings.Contains(string(mounts), " "+path+" ")
}

func unmount(path string) error {
	if !isMounted(path) {
		return nil
	}
	return os.NewSyscallError("unmount "+path, unix.Unmount(path, 0))
}
