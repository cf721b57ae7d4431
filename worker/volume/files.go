package volume

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/docker/go-units"
	"golang.org/x/sys/unix"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
)

// exists errs on the side of true, because callers overwrite what does not exist.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ENOTDIR)
}

// isDir does not follow a symbolic link.
func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

func isEmpty(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// makeData creates the root of a volume with the mode that the engine would give it.
func makeData(path string) error { return makeOne(path, 0o755) }

// makeOne creates a directory durably, whatever the umask.
func makeOne(path string, perm fs.FileMode) error {
	switch err := os.Mkdir(path, perm); {
	case errors.Is(err, fs.ErrExist) && isDir(path):
		return nil
	case errors.Is(err, fs.ErrExist):
		return apierr.Precondition("%s exists and is not a directory; remove it", path)
	case err != nil:
		return err
	}
	return errors.Join(os.Chmod(path, perm), durable.SyncDir(filepath.Dir(path)))
}

// rename moves a directory durably. Unlike os.Rename, it replaces an empty directory.
func rename(from, to string) error {
	if err := unix.Rename(from, to); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return errors.Join(durable.SyncDir(filepath.Dir(to)), durable.SyncDir(filepath.Dir(from)))
}

// discard deletes a directory, which is never seen half deleted under its name.
func discard(path string) error { return replace(path, "") }

// replace discards a directory and, unless with is empty, puts another in its place.
func replace(path, with string) error {
	old := path + ".deleted"
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	if err := rename(path, old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if with != "" {
		if err := rename(with, path); err != nil {
			return err
		}
	}
	return os.RemoveAll(old)
}

// copyTree copies a directory that nothing writes to. It replaces to.
func copyTree(ctx context.Context, from, to, reflink string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := run(ctx, "cp", "-aT", "--reflink="+reflink, "--", from, to); err != nil {
		return errors.Join(err, os.RemoveAll(to))
	}
	return nil
}

// flush writes the file system that holds path to disk.
func flush(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}

// identityOf distinguishes a directory from a later one with the same path or inode.
// It is empty if the directory does not exist.
func identityOf(dir string) (string, error) {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_INO|unix.STATX_BTIME, &s)
	switch {
	case errors.Is(err, unix.ENOENT), errors.Is(err, unix.ENOTDIR):
		return "", nil
	case err != nil:
		return "", apierr.Unavailable("examine %s: %v", dir, err)
	case s.Mask&unix.STATX_BTIME == 0:
		s.Btime = unix.StatxTimestamp{}
	}
	return fmt.Sprintf("%d-%d.%09d", s.Ino, s.Btime.Sec, s.Btime.Nsec), nil
}

func space(path string) (volumerpc.Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return volumerpc.Space{}, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	return volumerpc.Space{Capacity: int64(s.Blocks) * s.Frsize, Free: int64(s.Bavail) * s.Frsize}, nil
}

func checkSpace(path string, need int64) error {
	s, err := space(path)
	if err == nil && need > s.Free {
		return apierr.Precondition("not enough space in %s: %s needed, %s free; free some space or choose another node",
			path, units.BytesSize(float64(need)), units.BytesSize(float64(s.Free)))
	}
	return err
}

// lastWrite returns the latest modification time in a directory tree, or zero if it cannot be read.
func lastWrite(ctx context.Context, dir string) (last time.Time) {
	err := filepath.WalkDir(dir+"/", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return ctx.Err() // a live volume changes during the walk
		}
		if info, err := entry.Info(); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return ctx.Err()
	})
	if err != nil {
		return time.Time{}
	}
	return last
}

// readJSON leaves value unchanged if the file does not exist.
func readJSON[T any](path string, value *T) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(data, value)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

func writeJSON[T any](path string, value T) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return durable.Write(path, data)
}
