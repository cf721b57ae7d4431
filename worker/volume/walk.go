package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// treeEntry is a file or directory that walk has found.
type treeEntry struct {
	unix.Stat_t
	name   string
	parent *treeEntry // nil for the root
	fd     int        // of a directory, while its entries are visited
}

func (e *treeEntry) is(fileType uint32) bool { return e.Mode&unix.S_IFMT == fileType }

// path is relative to the root.
func (e *treeEntry) path() string {
	if e.parent.parent == nil {
		return e.name
	}
	return e.parent.path() + "/" + e.name
}

// walk visits everything below dir. It follows no link and holds only one batch of names per level in memory.
func walk(ctx context.Context, dir string, visit func(*treeEntry)) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	root := &treeEntry{fd: int(f.Fd())}
	if err := unix.Fstat(root.fd, &root.Stat_t); err != nil {
		return err
	}
	return root.walkDir(ctx, f, visit)
}

func (e *treeEntry) walkDir(ctx context.Context, dir *os.File, visit func(*treeEntry)) error {
	for ctx.Err() == nil {
		names, err := dir.Readdirnames(256)
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		for _, name := range names {
			// A live volume changes during the walk.
			err := (&treeEntry{name: name, parent: e}).walk(ctx, visit)
			if err != nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR) && !errors.Is(err, unix.ELOOP) {
				return err
			}
		}
	}
	return ctx.Err()
}

func (e *treeEntry) walk(ctx context.Context, visit func(*treeEntry)) (err error) {
	if err := unix.Fstatat(e.parent.fd, e.name, &e.Stat_t, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	visit(e)
	if !e.is(unix.S_IFDIR) {
		return nil
	}
	e.fd, err = unix.Openat(e.parent.fd, e.name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	dir := os.NewFile(uintptr(e.fd), e.name)
	defer dir.Close()
	return e.walkDir(ctx, dir, visit)
}

// usage is the size of a directory tree in bytes.
type usage struct {
	Allocated int64
	Apparent  int64 // of regular files, with holes
	Largest   int64 // allocated by one file
	Filled    int64 // Allocated, if no file had holes; 0 from nodes that do not report it
}

func measure(ctx context.Context, dir string) (usage, error) {
	var u usage
	if err := walk(ctx, dir, u.add); err != nil {
		return u, fmt.Errorf("measure %s: %w", dir, err)
	}
	return u, nil
}

func (u *usage) add(e *treeEntry) {
	allocated := e.Blocks * 512
	if e.is(unix.S_IFDIR) {
		u.Allocated += allocated
		u.Filled += allocated
		return
	}
	links := max(int64(e.Nlink), 1) // each link counts for its share, which needs no table of inodes
	u.Allocated += allocated / links
	u.Apparent += e.Size / links
	u.Filled += max(allocated, e.Size) / links
	u.Largest = max(u.Largest, allocated)
}
