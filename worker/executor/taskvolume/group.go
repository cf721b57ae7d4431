package taskvolume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/docker/docker/api/types/mount"
	"golang.org/x/sys/unix"

	"shoal/api/runspec"
)

// SetGroup applies a task's FSGroup to its engine volumes, which must exist. It does so
// only once, so that later containers see the permissions that earlier ones have set.
func (s *Store) SetGroup(ctx context.Context, taskID string) error {
	if _, err := os.Stat(s.path(taskID, ownedFile)); err == nil {
		return nil
	}
	var r record
	if err := load(s.path(taskID, recordFile), &r); err != nil || r.FSGroup == nil {
		return err
	}
	for _, name := range r.Owned {
		dir, err := s.directory(ctx, mount.Mount{Type: mount.TypeVolume, Source: name})
		if err == nil && dir != "" {
			err = setGroup(ctx, dir, *r.FSGroup, false)
		}
		switch {
		case err == nil && dir == "":
			s.cfg.Log.Warn("cannot set the group of a volume that only the engine can mount", "task", taskID, "volume", name)
		case errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS): // NFS with root_squash
			s.cfg.Log.Warn("the file system does not allow setting the group of a volume", "task", taskID, "volume", name, "error", err)
		case err != nil:
			return fmt.Errorf("set the group of volume %s: %w", name, err)
		}
	}
	return os.WriteFile(s.path(taskID, ownedFile), nil, 0o600)
}

// grouper changes files as the kubelet does. It works with descriptors, so that a running
// container cannot redirect it with a symbolic link.
type grouper struct {
	gid  uint32
	bits uint32 // added to all files
}

func setGroup(ctx context.Context, dir string, group runspec.FSGroup, readOnly bool) error {
	g := grouper{gid: group.GID, bits: 0o660}
	if readOnly {
		g.bits = 0o440
	}
	var root unix.Stat_t
	if err := unix.Stat(dir, &root); err != nil || group.OnRootMismatch && g.matches(&root) {
		return os.NewSyscallError("stat", err)
	}
	return g.visit(ctx, unix.AT_FDCWD, dir+"/.")
}

func (g grouper) mode(s *unix.Stat_t) uint32 {
	switch s.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		return s.Mode
	case unix.S_IFDIR:
		return s.Mode | g.bits | unix.S_ISGID | 0o110
	}
	return s.Mode | g.bits
}

func (g grouper) matches(s *unix.Stat_t) bool { return s.Gid == g.gid && s.Mode == g.mode(s) }

// visit changes a directory after its contents, so that OnRootMismatch repeats an
// interrupted walk.
func (g grouper) visit(ctx context.Context, parent int, name string) error {
	fd, err := unix.Openat(parent, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) {
		return nil
	} else if err != nil {
		return os.NewSyscallError("open", err)
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	var s unix.Stat_t
	if err := unix.Fstat(fd, &s); err != nil {
		return os.NewSyscallError("stat", err)
	}
	if s.Mode&unix.S_IFMT == unix.S_IFDIR {
		err = g.visitEntries(ctx, fd)
	}
	if err != nil || g.matches(&s) {
		return err
	}
	if err := unix.Fchownat(fd, "", -1, int(g.gid), unix.AT_EMPTY_PATH); err != nil || s.Mode&unix.S_IFMT == unix.S_IFLNK {
		return os.NewSyscallError("chown", err)
	}
	return os.NewSyscallError("chmod", unix.Chmod(descriptorPath(fd), g.mode(&s)&0o7777))
}

func (g grouper) visitEntries(ctx context.Context, fd int) error {
	dir, err := os.Open(descriptorPath(fd))
	if err != nil {
		return err
	}
	defer dir.Close()
	for ctx.Err() == nil {
		names, err := dir.Readdirnames(1024)
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		for _, name := range names {
			if err := g.visit(ctx, fd, name); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
