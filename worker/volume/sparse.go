package volume

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
)

// restic 0.14 fills all holes, and the --sparse of later versions keeps only those of 512 KiB
// and more. So shoal writes the sparse files of a backup itself, and restic restores the rest.

const (
	blockBytes = 4 << 10
	// minHoleBytes is how much of a file must be holes for a restore to keep them.
	minHoleBytes = 64 << 10
	// maxExcludeBytes is half of the kernel's usual limit on the arguments of a program.
	maxExcludeBytes = 1 << 20
)

// sparseFiles are the files whose holes a restore keeps, as arguments of restic restore.
type sparseFiles struct {
	excludes []string
	bytes    int
}

func (s *sparseFiles) admits(name string, holes int64) bool {
	return holes >= minHoleBytes && s.bytes+len(name) < maxExcludeBytes
}

func (s *sparseFiles) add(name string) {
	exclude := "--exclude=" + strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(path.Join("/", name))
	s.excludes, s.bytes = append(s.excludes, exclude), s.bytes+len(exclude)+9 // its terminator and pointer
}

// eachFile downloads a backup and passes its regular files to fn, once for each name.
func (r repository) eachFile(ctx context.Context, id string, lock bool, fn func(name string, size int64, content io.Reader) error) error {
	return r.stream(ctx, func(out io.Reader) error {
		for archive := tar.NewReader(out); ; {
			header, err := archive.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err == nil && header.Typeflag == tar.TypeReg {
				err = fn(path.Clean(header.Name), header.Size, archive)
			}
			if err != nil {
				return err
			}
		}
	}, "dump", "--no-lock="+strconv.FormatBool(!lock), id, "/")
}

// sparseRestore writes the sparse files of one backup.
type sparseRestore struct {
	sparseFiles
	repo  repository
	id    string
	root  *os.Root
	room  int64 // what may still be written
	holes int64 // in the files so far
	buf   []byte
	trees map[string]map[string]treeNode // by directory and name
	// linked has the restored files that have several names, by size.
	linked map[int64]map[inode]string
}

type inode struct{ device, number uint64 }

// treeNode is an entry of a directory in restic's format. Its archives lack part of this.
type treeNode struct {
	Name         string // escaped as in a Go string
	Mode         fs.FileMode
	UID, GID     int
	ATime, MTime time.Time
	Device       uint64 `json:"device_id"`
	Inode, Links uint64
	Subtree      string
	Attributes   []struct {
		Name  string
		Value []byte
	} `json:"extended_attributes"`
}

// restoreSparse returns the arguments with which restic restores the other files, and the
// owners, modes and times of all directories.
func (r repository) restoreSparse(ctx context.Context, id, dir string, apparent, room int64) ([]string, error) {
	if err := makeOne(dir, 0o700); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	s := &sparseRestore{
		repo: r, id: id, root: root, room: room, buf: make([]byte, 1<<20),
		trees: map[string]map[string]treeNode{}, linked: map[int64]map[inode]string{},
	}
	err = r.eachFile(ctx, id, false, func(name string, size int64, content io.Reader) error {
		if !s.admits(name, size) && len(s.linked[size]) == 0 {
			return nil
		}
		return s.restoreFile(ctx, name, size, content)
	})
	if err == nil && apparent-s.holes > room {
		err = checkSpace(dir, apparent-s.holes-(room-s.room))
	}
	return s.excludes, err
}

func (s *sparseRestore) restoreFile(ctx context.Context, name string, size int64, content io.Reader) error {
	if err := s.root.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	if len(s.linked[size]) > 0 {
		n, err := s.node(ctx, name)
		if err != nil {
			return err
		}
		if first := s.linked[size][inode{n.Device, n.Inode}]; first != "" {
			s.add(name)
			return s.root.Link(first, name)
		}
	}
	f, err := s.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	holes, err := s.write(f, size, content)
	if err != nil || !s.admits(name, holes) {
		return cmp.Or(err, s.root.Remove(name))
	}
	n, err := s.node(ctx, name)
	if err != nil {
		return err
	}
	s.add(name)
	s.room, s.holes = s.room-(size-holes), s.holes+holes
	if n.Links > 1 {
		if s.linked[size] == nil {
			s.linked[size] = map[inode]string{}
		}
		s.linked[size][inode{n.Device, n.Inode}] = name
	}
	return cmp.Or(n.apply(f), s.root.Chtimes(name, n.ATime, n.MTime), f.Close())
}

// write skips the blocks of zeros, and returns their size.
func (s *sparseRestore) write(f *os.File, size int64, content io.Reader) (holes int64, _ error) {
	// The size is set first, because XFS preallocates behind a write that extends a file.
	if err := f.Truncate(size); err != nil {
		return 0, err
	}
	for offset := int64(0); offset < size; {
		n, err := io.ReadFull(content, s.buf[:min(size-offset, int64(len(s.buf)))])
		if err != nil {
			return 0, err
		}
		for rest := s.buf[:n]; len(rest) > 0; {
			length, zero := leadingRun(rest)
			switch {
			case zero:
				holes += int64(length)
			case offset+int64(length)-holes > s.room: // the size of an old backup is not known in advance
				return 0, apierr.Precondition("not enough space in %s; free some space or choose another node", s.root.Name())
			default:
				if _, err := f.WriteAt(rest[:length], offset); err != nil {
					return 0, err
				}
			}
			rest, offset = rest[length:], offset+int64(length)
		}
	}
	return holes, nil
}

// leadingRun returns the length of the first blocks of p that are all zero, or all not.
func leadingRun(p []byte) (length int, zero bool) {
	var zeros [blockBytes]byte
	for length < len(p) {
		block := p[length:min(length+blockBytes, len(p))]
		isZero := bytes.Equal(block, zeros[:len(block)])
		if length > 0 && isZero != zero {
			break
		}
		length, zero = length+len(block), isZero
	}
	return length, zero
}

// apply sets the owner first, because that clears setuid bits and capabilities.
func (n treeNode) apply(f *os.File) error {
	if err := cmp.Or(f.Chown(n.UID, n.GID), f.Chmod(n.Mode)); err != nil {
		return err
	}
	for _, a := range n.Attributes {
		// Like restic, skip what the file system does not support.
		if err := unix.Fsetxattr(int(f.Fd()), a.Name, a.Value, 0); err != nil && !errors.Is(err, unix.ENOTSUP) {
			return &fs.PathError{Op: "set attribute " + a.Name, Path: f.Name(), Err: err}
		}
	}
	return nil
}

// node looks up a path of the backup. Each directory costs one run of restic.
func (s *sparseRestore) node(ctx context.Context, name string) (treeNode, error) {
	if name == "." {
		var snapshot struct{ Tree string }
		err := s.cat(ctx, "snapshot", s.id, &snapshot)
		return treeNode{Subtree: snapshot.Tree}, err
	}
	dir := path.Dir(name)
	if s.trees[dir] == nil {
		if err := s.loadTree(ctx, dir); err != nil {
			return treeNode{}, err
		}
	}
	n, ok := s.trees[dir][path.Base(name)]
	if !ok {
		return n, apierr.Failed("backup %.8s has no entry for %q", s.id, name)
	}
	return n, nil
}

func (s *sparseRestore) loadTree(ctx context.Context, dir string) error {
	parent, err := s.node(ctx, dir)
	if err != nil {
		return err
	}
	var tree struct{ Nodes []treeNode }
	if err := s.cat(ctx, "blob", parent.Subtree, &tree); err != nil {
		return err
	}
	s.trees[dir] = map[string]treeNode{}
	for _, n := range tree.Nodes {
		name, err := strconv.Unquote(`"` + n.Name + `"`)
		if err != nil {
			return fmt.Errorf("parse the name %q in backup %.8s: %w", n.Name, s.id, err)
		}
		s.trees[dir][name] = n
	}
	return nil
}

func (s *sparseRestore) cat(ctx context.Context, kind, id string, into any) error {
	return s.repo.stream(ctx, func(out io.Reader) error { return json.NewDecoder(out).Decode(into) }, "cat", "--no-lock", kind, id)
}
