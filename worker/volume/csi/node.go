package csi

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/containerd/errdefs"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

func (d *Drivers) disksDir(plugin string) string { return filepath.Join(d.cfg.Dir, "disks", plugin) }

// MountPoint returns where a driver publishes the disk of a location.
func (d *Drivers) MountPoint(l volumespec.Location) string {
	return filepath.Join(d.disksDir(l.Plugin), l.ID, "mount")
}

func (d *Drivers) stagingPoint(l volumespec.Location) string {
	return filepath.Join(d.disksDir(l.Plugin), l.ID, "stage")
}

// IsMounted reports whether the disk of a location is published.
func (d *Drivers) IsMounted(l volumespec.Location) bool {
	return d.cfg.Host.IsMountPoint(d.MountPoint(l))
}

// HasFailedMount reports whether a mount of a location can no longer be accessed, as after the end of a FUSE process.
func (d *Drivers) HasFailedMount(l volumespec.Location) bool {
	for _, dir := range []string{d.stagingPoint(l), d.MountPoint(l)} {
		if _, err := os.Stat(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// Mount stages and publishes a disk.
func (d *Drivers) Mount(ctx context.Context, r volumerpc.DiskRequest) error {
	err := d.with(ctx, r, runspec.CSINode, func(c client) error {
		node := spec.NewNodeClient(c)
		publish := &spec.NodePublishVolumeRequest{
			VolumeId: r.Disk.Handle, TargetPath: d.MountPoint(r.Location), VolumeCapability: capability(r.Parameters),
			PublishContext: r.PublishContext, VolumeContext: r.Disk.Context, Secrets: r.Secrets, Readonly: r.Parameters.Mode == volumespec.DiskReadOnly,
		}
		if err := os.MkdirAll(d.stagingPoint(r.Location), 0o750); err != nil {
			return err
		}
		if c.canStage {
			publish.StagingTargetPath = d.stagingPoint(r.Location)
			_, err := node.NodeStageVolume(ctx, &spec.NodeStageVolumeRequest{
				VolumeId: r.Disk.Handle, StagingTargetPath: publish.StagingTargetPath, VolumeCapability: publish.VolumeCapability,
				PublishContext: r.PublishContext, VolumeContext: r.Disk.Context, Secrets: r.Secrets,
			})
			if err != nil {
				return err
			}
		}
		_, err := node.NodePublishVolume(ctx, publish)
		return err
	})
	if err == nil && !d.IsMounted(r.Location) {
		return apierr.Precondition("the driver's mount is not visible at %s; run shoal in the engine's mount namespace", d.MountPoint(r.Location))
	}
	return err
}

// Unmount unpublishes and unstages a disk. It does so without the driver if that has left the node, or does not know the disk.
func (d *Drivers) Unmount(ctx context.Context, r volumerpc.DiskRequest) error {
	target := d.MountPoint(r.Location)
	staging := d.stagingPoint(r.Location)
	err := d.with(ctx, r, runspec.CSINode, func(c client) error {
		node := spec.NewNodeClient(c)
		_, err := node.NodeUnpublishVolume(ctx, &spec.NodeUnpublishVolumeRequest{VolumeId: r.Disk.Handle, TargetPath: target})
		if err := d.ignoreIfUnmounted(err, target); err != nil || !c.canStage {
			return err
		}
		_, err = node.NodeUnstageVolume(ctx, &spec.NodeUnstageVolumeRequest{VolumeId: r.Disk.Handle, StagingTargetPath: staging})
		return d.ignoreIfUnmounted(err, staging)
	})
	_, statErr := os.Lstat(filepath.Dir(target))
	mayBeMounted := !errors.Is(statErr, fs.ErrNotExist)
	hasDriver := len(d.tasksOf(r.Parameters.Plugin, runspec.CSINode)) > 0
	needsRetry := err != nil && !errdefs.IsNotFound(err) && mayBeMounted && hasDriver
	if needsRetry {
		return err
	}
	// Removing a mount point also unmounts it in containers that have a copy of the host's mounts.
	for _, dir := range []string{target, staging, filepath.Dir(target)} {
		if err := d.cfg.Host.RemoveMountPoint(dir); err != nil {
			return err
		}
	}
	return nil
}

// ignoreIfUnmounted drops the error with which some drivers respond when they have nothing to unmount.
// It keeps one after which the driver may still be at work.
func (d *Drivers) ignoreIfUnmounted(err error, dir string) error {
	kind := kindOf(status.Code(err))
	mayBeBusy := errdefs.IsUnavailable(kind) || errdefs.IsAborted(kind)
	if mayBeBusy || d.cfg.Host.IsMountPoint(dir) {
		return err
	}
	return nil
}

// Grow extends the file system of a mounted disk.
func (d *Drivers) Grow(ctx context.Context, r volumerpc.DiskRequest) error {
	return d.with(ctx, r, runspec.CSINode, func(c client) error {
		if !c.canGrow {
			return nil
		}
		request := &spec.NodeExpandVolumeRequest{
			VolumeId: r.Disk.Handle, VolumePath: d.MountPoint(r.Location), CapacityRange: capacity(r.Parameters),
			VolumeCapability: capability(r.Parameters), Secrets: r.Secrets,
		}
		if c.canStage {
			request.StagingTargetPath = d.stagingPoint(r.Location)
		}
		_, err := spec.NewNodeClient(c).NodeExpandVolume(ctx, request)
		return err
	})
}
