package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/docker/go-units"
	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
)

// minImageBytes is just above the smallest file system that mkfs.xfs creates.
const minImageBytes = 320 << 20

// mountSource returns what is mounted at dir, or "". It does not access dir itself.
func mountSource(dir string) (string, error) {
	parent, err := filepath.EvalSymlinks(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	dir = filepath.Join(parent, filepath.Base(dir))
	device, point, err := mountOf(dir)
	if err != nil || point != dir {
		return "", err
	}
	return device, nil
}

// createImage formats and mounts the image of a location, unless it exists.
func (a *Agent) createImage(ctx context.Context, p place) error {
	if image := p.file(imageFile); !exists(image) {
		partial := p.file(partialDir)
		if err := formatImage(ctx, partial, p.Size); err != nil {
			return errors.Join(err, os.RemoveAll(partial))
		}
		if err := rename(partial, image); err != nil {
			return err
		}
	}
	return a.mountImage(ctx, p)
}

func formatImage(ctx context.Context, path string, size int64) error {
	if _, err := findTool("mkfs.xfs"); err != nil {
		return err
	}
	if err := allocate(path, size); err != nil {
		return err
	}
	// Without -K, mkfs would discard the preallocated blocks.
	if err := run(ctx, "mkfs.xfs", "-q", "-f", "-K", path); err != nil {
		return err
	}
	return allocate(path, size)
}

// allocate reserves the blocks of an image: a sparse one fails when the disk is full.
// It never shrinks the image.
func allocate(path string, size int64) error {
	size = (max(size, minImageBytes) + units.MiB - 1) / units.MiB * units.MiB
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil {
		return err
	}
	if err := checkSpace(filepath.Dir(path), size-s.Blocks*512); err != nil {
		return err
	}
	if err := unix.Fallocate(int(f.Fd()), 0, 0, size); err != nil {
		return apierr.Precondition("preallocate %s for %s: %v", units.BytesSize(float64(size)), path, err)
	}
	return f.Sync()
}

// mountImage mounts the image of a location unless it is mounted. mount(8) reuses a loop
// device that has the file attached, and has the kernel free it after the last unmount.
func (a *Agent) mountImage(ctx context.Context, p place) error {
	_, release, err := a.locks.acquire(ctx, using, "mount/"+p.ID)
	if err != nil {
		return err
	}
	defer release()
	dir := p.file(mountDir)
	switch device, err := mountSource(dir); {
	case err != nil:
		return err
	case device != "":
		a.keepAllocated(p)
		return nil
	}
	if err := makeOne(dir, 0o700); err != nil {
		return err
	}
	if err := run(ctx, "mount", "-t", "xfs", "-o", "loop", "--", p.file(imageFile), dir); err != nil {
		return fmt.Errorf("mount location %s: %w", p.ID, err)
	}
	if err := controlLoop(dir, unix.LOOP_SET_DIRECT_IO, 1); err != nil {
		a.cfg.Log.Info("volume image does not support direct I/O; its data is cached twice", "location", p.ID, "error", err)
	}
	a.keepAllocated(p)
	return nil
}

// keepAllocated turns off discard on the loop device of a mounted image, with which fstrim
// would punch holes into it, and fills the holes that it has. The data is usable regardless.
func (a *Agent) keepAllocated(p place) {
	device, err := mountSource(p.file(mountDir))
	limit := filepath.Join("/sys/block", filepath.Base(device), "queue/discard_max_bytes")
	if value, _ := os.ReadFile(limit); err == nil && string(value) != "0\n" { // WriteFile reports a missing file
		err = os.WriteFile(limit, []byte("0"), 0o600)
	}
	var s unix.Stat_t
	if unix.Stat(p.file(imageFile), &s) == nil && s.Blocks*512 < s.Size {
		err = errors.Join(err, allocate(p.file(imageFile), s.Size))
	}
	if err != nil {
		a.cfg.Log.Debug("cannot keep a volume image preallocated", "location", p.ID, "error", err)
	}
}

// controlLoop sends a request to the loop device that is mounted at dir.
func controlLoop(dir string, request uint, value int) error {
	device, err := mountSource(dir)
	if err != nil {
		return err
	}
	f, err := os.Open(device)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("ioctl "+device, unix.IoctlSetInt(int(f.Fd()), request, value))
}

func growImage(ctx context.Context, p place) error {
	if _, err := findTool("xfs_growfs"); err != nil {
		return err
	}
	if err := allocate(p.file(imageFile), p.Size); err != nil {
		return err
	}
	if err := controlLoop(p.file(mountDir), unix.LOOP_SET_CAPACITY, 0); err != nil {
		return err
	}
	return run(ctx, "xfs_growfs", "-d", p.file(mountDir))
}

func unmountImage(p place) error {
	dir := p.file(mountDir)
	if device, err := mountSource(dir); device == "" || !isDir(p.dir) {
		return err
	}
	if err := unix.Unmount(dir, unix.UMOUNT_NOFOLLOW); err != nil {
		return apierr.Unavailable("unmount %s: %v", dir, err)
	}
	return nil
}
