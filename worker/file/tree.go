package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/containerd/errdefs"
)

// WriteTree fills the empty directory dir with files, by relative path. Everyone can list
// dir and its subdirectories. It must be on a tmpfs, below a directory that only root can enter.
func WriteTree(dir string, files map[string]File) error {
	if ok, err := inMemory(dir); err != nil || !ok {
		return errors.Join(err, fmt.Errorf("%s is not a tmpfs; secrets must not be written to disk: %w", dir, errdefs.ErrFailedPrecondition))
	}
	for name, f := range files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("file %q is outside its directory: %w", name, errdefs.ErrInvalidArgument)
		}
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := writeOne(path, f); err != nil {
			return err
		}
	}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return os.Chmod(path, 0o755) //nolint:gosec // containers of any user read it
	})
}

// Label lets containers that SELinux confines use dir and its contents.
func Label(dir string) error {
	if !selinuxEnabled() {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return labelForContainers([]string{path})
	})
}
