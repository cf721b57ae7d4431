package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/go-units"
	"golang.org/x/sys/unix"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/host/durable"
)

const (
	// locationFile, in diskDir, holds the ID of the location that has initialized the disk.
	locationFile = "location"
	// mountWait is how long a task waits for its disk before it reports that.
	mountWait = 10 * time.Second
)

// errForeign means that a driver has returned the same storage for two volumes.
var errForeign = errors.New("the disk holds another volume")

// errMountFailed means that the device is gone, or that the kernel has given up the file system.
var errMountFailed = errors.New("its file system has failed")

// errMountHung means that a check of a mount has still not returned at the time of the next.
var errMountHung = errors.New("its disk does not respond")

// diskMount is stored in memory from before a disk is mounted until it is unmounted.
type diskMount struct {
	Record       volumerpc.DiskRecord
	AttachmentID string
	RequestedAt  time.Time
	// The others are set once the mount has been checked.
	IsComplete bool      `json:",omitempty"`
	Tasks      []string  `json:",omitempty"`
	CheckedAt  time.Time `json:",omitzero"`
	HasDiskDir bool      `json:",omitempty"`
}

func (a *Agent) diskMountFile(locationID string) string {
	return filepath.Join(a.hostPath(csiRoot), "mount-"+locationID+".json")
}

// diskMount returns the zero value if the disk is not mounted.
func (a *Agent) diskMount(locationID string) (m diskMount) {
	_ = readJSON(a.diskMountFile(locationID), &m) // the disk is then mounted again
	return m
}

// withDisk runs the only step that changes the mount of a disk.
func (a *Agent) withDisk(ctx context.Context, r volumerpc.DiskRequest, step func(context.Context, place, volumerpc.DiskRequest) error) error {
	p, err := a.placeOf(ctx, r.Location)
	if err != nil {
		return err
	}
	_, release, err := a.locks.acquire(ctx, using, "disk/"+p.ID)
	if err != nil {
		return err
	}
	defer release()
	return step(ctx, p, r)
}

// awaitDisk keeps a task off a mount that the leader has not confirmed for it, which may be stale.
func (a *Agent) awaitDisk(ctx context.Context, v assignment.Volume) error {
	if !v.Location.Traits().Attachable {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, mountWait)
	defer cancel()
	for !slices.Contains(a.diskMount(v.Location.ID).Tasks, v.TaskID) {
		if backoff.Pause(ctx, 100*time.Millisecond) != nil {
			return errNotMounted(v.Location.Plugin)
		}
	}
	return nil
}

// isStale reports whether another node may have written to the disk since it was mounted. A restore
// of the cluster also renames attachments, but a task that still runs has had its disk all along.
func (a *Agent) isStale(ctx context.Context, p place, m diskMount, r volumerpc.DiskRequest) bool {
	if m.AttachmentID == "" || m.AttachmentID == r.AttachmentID {
		return false
	}
	users, _ := a.running(ctx, p.EngineName) // unmountDisk reports the error
	for _, u := range users {
		if slices.Contains(r.Tasks, u.Labels[a.cfg.TaskLabel]) {
			return false
		}
	}
	return true
}

func (a *Agent) mountDisk(ctx context.Context, p place, r volumerpc.DiskRequest) error {
	if a.isStale(ctx, p, a.diskMount(p.ID), r) {
		if err := a.unmountDisk(ctx, p, r); err != nil {
			return fmt.Errorf("remove the mount of an earlier attachment: %w", err)
		}
	}
	m := a.diskMount(p.ID)
	m.Record = r.DiskRecord
	m.AttachmentID = r.AttachmentID
	m.RequestedAt = time.Now()
	if !isDir(a.hostPath(csiRoot)) {
		return apierr.Unavailable("no task of CSI driver %s has started", p.Plugin)
	}
	if err := cmp.Or(a.saveDiskRecord(ctx, r.DiskRecord), writeJSON(a.diskMountFile(p.ID), m)); err != nil {
		return err
	}
	if !m.IsComplete || !a.drivers.IsMounted(p.Location) {
		if err := a.drivers.Mount(ctx, r); err != nil {
			a.removeFailedMount(ctx, p, r)
			return err
		}
		m.IsComplete = false
	}
	return a.confirmMount(ctx, p, m, r)
}

// removeFailedMount repeats an unmount that a driver has missed while it was starting. What is left would fail every new mount.
func (a *Agent) removeFailedMount(ctx context.Context, p place, r volumerpc.DiskRequest) {
	check := func() (bool, error) { return a.drivers.HasFailedMount(p.Location), nil }
	if hasFailed, _ := probe(ctx, &a.probes, a.drivers.MountPoint(p.Location), check); hasFailed {
		_ = a.unmountDisk(ctx, p, r) // the next attempt repeats this
	}
}

// confirmMount lets the tasks of a request start on a mount that works.
func (a *Agent) confirmMount(ctx context.Context, p place, m diskMount, r volumerpc.DiskRequest) error {
	isConfirmed := m.IsComplete && slices.Equal(m.Tasks, r.Tasks)
	if isConfirmed && !r.Recheck && time.Since(m.CheckedAt).Abs() < volumerpc.MountTime {
		return nil
	}
	mountPoint := a.drivers.MountPoint(p.Location)
	hasDiskDir, err := probeNamed(ctx, &a.probes, mountPoint, p.storageName(), func() (bool, error) { return checkContent(p, mountPoint, r.Initialize) })
	switch {
	case errdefs.IsUnavailable(err) && isConfirmed && a.probes.overdue(mountPoint) > volumerpc.MountTime:
		return errMountHung
	case errdefs.IsUnavailable(err) && isConfirmed && !r.Recheck: // it may only be busy
		return nil
	case errdefs.IsUnavailable(err):
		return err
	case errors.Is(err, unix.EIO), errors.Is(err, unix.EROFS), errors.Is(err, unix.ESTALE), errors.Is(err, unix.ENOTCONN):
		err = fmt.Errorf("%w: %w", errMountFailed, err)
	}
	if err != nil {
		_ = a.unmountDisk(ctx, p, r) // so that the next attempt has a new mount; it also repeats this
		return p.explainDenied(err)
	}
	m.IsComplete = true
	m.CheckedAt = time.Now()
	m.Tasks = r.Tasks
	m.HasDiskDir = hasDiskDir
	return writeJSON(a.diskMountFile(p.ID), m)
}

// checkContent checks that a mounted disk works and holds this location. A driver formats any disk on which it finds no file system.
func checkContent(p place, mountPoint string, initialize bool) (hasDiskDir bool, _ error) {
	owner, err := os.ReadFile(filepath.Join(mountPoint, diskDir, locationFile))
	isEmpty := errors.Is(err, fs.ErrNotExist)
	switch {
	case err != nil && !isEmpty:
		return false, err
	case p.External:
		allowTraversal(mountPoint)
		return !isEmpty, checkFlush(mountPoint)
	case isEmpty && !initialize:
		return false, errdefs.ErrDataLoss.WithMessage("the disk no longer has the volume's data")
	case isEmpty:
		if err := cmp.Or(p.makeDir(), makeData(p.data)); err != nil {
			return false, err
		}
	case string(owner) != p.ID:
		return false, errForeign
	}
	allowTraversal(mountPoint)
	// Only a write shows that the device is still there. A full disk must not keep its task from starting.
	err = durable.Write(p.file(locationFile), []byte(p.ID))
	if isFull := errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT); isFull && !isEmpty {
		return true, nil
	}
	return true, err
}

// allowTraversal lets any user pass through diskDir, because a FUSE file system may check each directory from its own root.
// On the host, only root can reach the mount point.
func allowTraversal(mountPoint string) {
	const searchable = 0o011
	dir := filepath.Join(mountPoint, diskDir)
	if info, err := os.Lstat(dir); err == nil && info.IsDir() && info.Mode()&searchable != searchable {
		_ = os.Chmod(dir, info.Mode()|searchable) // the file system may be read-only, or have no modes
	}
}

// checkFlush finds a failed device without writing to it.
func checkFlush(mountPoint string) error {
	if err := flush(mountPoint); errors.Is(err, unix.EIO) {
		return err
	}
	return nil
}

// unmountDisk waits for the containers itself, because a driver succeeds while one is still writing.
func (a *Agent) unmountDisk(ctx context.Context, p place, r volumerpc.DiskRequest) error {
	m := a.diskMount(p.ID)
	if err := a.checkIdle(ctx, cmp.Or(m.Record.Location.EngineName, p.EngineName)); err != nil {
		return err
	}
	if a.isAboutToStart(m) {
		return apierr.Unavailable("a task is starting on the disk")
	}
	_, release, err := a.locks.acquire(ctx, changing, p.ID)
	if err != nil {
		return err
	}
	defer release()
	if m.IsComplete {
		m.IsComplete = false
		m.Tasks = nil
		if err := writeJSON(a.diskMountFile(p.ID), m); err != nil {
			return err
		}
		// Unmounting writes nothing while another namespace has the file system. A disk that was taken away fails here.
		mountPoint := a.drivers.MountPoint(p.Location)
		_, _ = probe(ctx, &a.probes, mountPoint, func() (struct{}, error) { return struct{}{}, flush(mountPoint) })
	}
	if err := a.drivers.Unmount(ctx, r); err != nil {
		return err
	}
	return durable.Remove(a.diskMountFile(p.ID))
}

// isAboutToStart reports whether a task that may use a mount could start a container on it.
func (a *Agent) isAboutToStart(m diskMount) bool {
	return slices.ContainsFunc(a.tasks(), func(t assignment.Task) bool {
		isActive := t.Status.State >= taskstate.Starting && !t.Status.State.Terminal()
		return isActive && slices.Contains(m.Tasks, t.ID)
	})
}

func (a *Agent) growDisk(ctx context.Context, p place, r volumerpc.DiskRequest) error {
	if err := a.mountDisk(ctx, p, r); err != nil {
		return err
	}
	if err := a.drivers.Grow(ctx, r); err != nil {
		return err
	}
	mountPoint := a.drivers.MountPoint(p.Location)
	grown, err := probeNamed(ctx, &a.probes, mountPoint, p.storageName(), func() (volumerpc.Space, error) { return space(mountPoint) })
	if err != nil {
		return err
	}
	return checkGrown(grown.Capacity, r.Parameters.Size)
}

// checkGrown allows for what a file system keeps for itself: a journal, and a share of the disk.
func checkGrown(fileSystemBytes, diskBytes int64) error {
	const journalBytes = 128 << 20
	isReported := fileSystemBytes > 0
	if isReported && fileSystemBytes < diskBytes-diskBytes/10-journalBytes {
		return apierr.Precondition("the driver has reported success, but the file system has only %s", units.BytesSize(float64(fileSystemBytes)))
	}
	return nil
}

// unmountDisks unmounts the unused disks that the leader has not asked for since a time. It needs no manager.
func (a *Agent) unmountDisks(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, volumerpc.DriverTimeout)
	defer cancel()
	unmountIdle := func(ctx context.Context, p place, r volumerpc.DiskRequest) error {
		m := a.diskMount(p.ID)
		if m.RequestedAt.After(since) || a.isAboutToStart(m) || a.locks.busy() {
			return nil
		}
		return a.unmountDisk(ctx, p, r)
	}
	files, _ := filepath.Glob(a.diskMountFile("*")) // fails only for a malformed pattern
	var errs []error
	for _, file := range files {
		var m diskMount
		errs = append(errs, readJSON(file, &m))
		if m.AttachmentID != "" {
			errs = append(errs, a.withDisk(ctx, volumerpc.DiskRequest{DiskRecord: m.Record}, unmountIdle))
		}
	}
	return errors.Join(errs...)
}

// expireDisks cleans up after drivers and their disks until ctx ends.
func (a *Agent) expireDisks(ctx context.Context) {
	for backoff.Pause(ctx, volumerpc.MountTime/3) == nil {
		err := errors.Join(a.unmountDisks(ctx, time.Now().Add(-volumerpc.MountTime)), a.drivers.RemoveSockets(ctx))
		if err != nil && !errdefs.IsUnavailable(err) {
			a.cfg.Log.Warn("failed to unmount an unused disk", "error", err)
		}
	}
}
