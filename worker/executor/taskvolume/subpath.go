package taskvolume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"shoal/core/taskstate"
	"shoal/internal/apierr"
)

const planFile = "plan.json"

// Bind resolves the subpaths of a container. Call it right before the container starts, so
// that it sees what earlier containers have created. It returns ErrNotFound if the host has
// restarted since Mount.
func (s *Store) Bind(ctx context.Context, taskID, name string) error {
	var p plan
	if err := load(filepath.Join(s.containerDir(taskID, name), planFile), &p); err != nil {
		return err
	}
	for _, sub := range p.Subpaths {
		dir, err := s.directory(ctx, sub.Source.Mount)
		if err != nil {
			return err
		}
		if err := sub.bind(dir); err != nil {
			return taskstate.ReasonSubpath.Wrap(apierr.Precondition("mount %s: subpath %q: %v", sub.Target, sub.Path, err))
		}
	}
	for _, point := range p.MountPoints {
		if err := point.create(); err != nil {
			return apierr.Precondition("create the mount point %s in a read-only volume: %v", point.Path, err)
		}
	}
	return nil
}

// bind mounts the subpath by its descriptor. A container that replaces a part of the path
// with a symbolic link afterwards cannot change what the engine mounts.
func (s subpath) bind(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Stat(s.Path); errors.Is(err, fs.ErrNotExist) && (s.Source.Private || !s.Source.Mount.ReadOnly) {
		if err := makeDirs(root, s.Path); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	f, err := openPath(root, s.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		return errors.New("it changed while it was resolved")
	}
	if err := release(s.Pin); err != nil {
		return err
	}
	if info.IsDir() {
		err = os.Mkdir(s.Pin, 0o700)
	} else {
		err = os.WriteFile(s.Pin, nil, 0o600)
	}
	if err != nil {
		return err
	}
	if err := unix.Mount(descriptorPath(int(f.Fd())), s.Pin, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("bind: %w", err)
	}
	// Otherwise, detaching the pin would also unmount what the host has mounted below its source.
	return os.NewSyscallError("mount", unix.Mount("", s.Pin, "", unix.MS_PRIVATE, ""))
}

func descriptorPath(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// openPath opens a path inside root without opening the file itself, which may be a device.
// O_PATH does not follow a final symbolic link, so links are resolved first.
func openPath(root *os.Root, name string) (*os.File, error) {
	dir, err := filepath.EvalSymlinks(root.Name())
	if err != nil {
		return nil, err
	}
	resolved, err := filepath.EvalSymlinks(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	if name, err = filepath.Rel(dir, resolved); err != nil {
		return nil, err
	}
	return root.OpenFile(name, unix.O_PATH, 0)
}

// makeDirs creates the missing directories of a path with the owner and mode of root.
func makeDirs(root *os.Root, name string) error {
	var like unix.Stat_t
	if err := unix.Stat(root.Name(), &like); err != nil {
		return os.NewSyscallError("stat", err)
	}
	prefix := ""
	for part := range strings.SplitSeq(name, "/") {
		prefix = filepath.Join(prefix, part)
		if err := root.Mkdir(prefix, 0o700); errors.Is(err, fs.ErrExist) {
			continue
		} else if err != nil {
			return err
		}
		f, err := root.OpenFile(prefix, unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		_ = f.Chown(int(like.Uid), int(like.Gid)) // an NFS server may not allow it
		if err := errors.Join(unix.Fchmod(int(f.Fd()), like.Mode&0o7777), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (p mountPoint) create() error {
	root, err := os.OpenRoot(p.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(p.Path); err == nil {
		return nil
	}
	if info, err := os.Stat(p.Source); err != nil || info.IsDir() {
		return makeDirs(root, p.Path)
	}
	if err := makeDirs(root, filepath.Dir(p.Path)); err != nil {
		return err
	}
	f, err := root.OpenFile(p.Path, os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}
