package volume

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// unlinkAliases leaves one name of each file in dir. rsync never splits a hard link of its
// target, but it links the missing names again without sending their data.
func unlinkAliases(ctx context.Context, dir string) error {
	seen := map[uint64]bool{}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err = cmp.Or(err, ctx.Err()); err != nil || entry.IsDir() {
			return err
		}
		var s unix.Stat_t
		switch err := unix.Lstat(path, &s); {
		case err != nil:
			return &fs.PathError{Op: "lstat", Path: path, Err: err}
		case seen[s.Ino]:
			return os.Remove(path)
		case s.Nlink > 1:
			seen[s.Ino] = true
		}
		return nil
	})
}
