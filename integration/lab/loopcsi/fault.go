package main

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A fault is a behavior of real drivers. The disks of a claim have it while the shared directory has the file fault-CLAIM-FAULT.
type fault string

const (
	// noStage fails staging, and then the unpublishing of the missing mount.
	noStage fault = "no-stage"
	// noExpand refuses every size.
	noExpand fault = "no-expand"
	// throughFUSE serves new mounts from a process that ends with the driver, and checks each directory from the disk's root.
	throughFUSE fault = "fuse"
)

// refuseAttach fails every attachment to a node.
func refuseAttach(node string) fault { return fault("refuse-" + node) }

// blockAttach holds an attachment to a node until its deadline, or until the fault ends.
func blockAttach(node string) fault { return fault("block-" + node) }

func (s store) hasFault(diskID string, f fault) bool {
	claim, _ := os.ReadFile(filepath.Join(s.path(diskID), claimFile)) // a disk without a claim has no faults
	return exists(s.path("fault-" + string(claim) + "-" + string(f)))
}

// injectFaults precedes serialize, so that a blocked call does not hold up this instance.
func (d *driver) injectFaults(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	switch r := request.(type) {
	case *csi.ControllerPublishVolumeRequest:
		if err := d.admitAttachment(ctx, r); err != nil {
			return nil, err
		}
	case *csi.ControllerExpandVolumeRequest:
		if d.store.hasFault(r.VolumeId, noExpand) {
			return nil, status.Error(codes.OutOfRange, "the size exceeds the quota")
		}
	case *csi.NodeStageVolumeRequest:
		if d.store.hasFault(r.VolumeId, noStage) {
			return nil, status.Error(codes.Internal, "the mount has failed")
		}
	case *csi.NodeUnpublishVolumeRequest:
		if d.store.hasFault(r.VolumeId, noStage) && !isMounted(r.TargetPath) {
			return nil, status.Error(codes.Internal, "no mount point specified")
		}
	}
	return handle(ctx, request)
}

// admitAttachment marks a disk as blocked, so that a test can wait for that.
func (d *driver) admitAttachment(ctx context.Context, r *csi.ControllerPublishVolumeRequest) error {
	if d.store.hasFault(r.VolumeId, refuseAttach(r.NodeId)) {
		return status.Errorf(codes.ResourceExhausted, "node %s takes no more disks", r.NodeId)
	}
	marker := filepath.Join(d.store.path(r.VolumeId), "blocked")
	defer os.Remove(marker) //nolint:errcheck // most calls create none
	for d.store.hasFault(r.VolumeId, blockAttach(r.NodeId)) {
		if err := os.WriteFile(marker, nil, 0o600); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		case <-time.After(250 * time.Millisecond):
		}
	}
	return nil
}

// backingPoint is where a disk that is served through FUSE is mounted. Only this container has it.
func backingPoint(diskID string) string { return filepath.Join("/run", diskID) }

// stageThroughFUSE uses mergerfs, which accesses whole paths with the credentials of its caller.
func stageThroughFUSE(diskID, staging string, mount func(dir string) error) error {
	backing := backingPoint(diskID)
	if err := os.MkdirAll(backing, 0o755); err != nil {
		return err
	}
	if err := mount(backing); err != nil {
		return err
	}
	return run("mergerfs", "-o", "allow_other,minfreespace=0", backing, staging)
}

// releaseBacking is lazy, because mergerfs may still be exiting.
func releaseBacking(diskID string) error {
	if !isMounted(backingPoint(diskID)) {
		return nil
	}
	return unix.Unmount(backingPoint(diskID), unix.MNT_DETACH)
}
