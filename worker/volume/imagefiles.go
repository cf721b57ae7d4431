package volume

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// An image may keep its code in a VOLUME, beside files that the program writes. A tracked volume would then hide the
// code of every later image, so a new image replaces the files that are still as the previous one supplied them.
// A database is left out: its files fit together only as they are.

// imageFilesFile has the imageFiles of the location of an anonymous volume.
const imageFilesFile = "image-files.json"

// imageFiles is what an image has supplied to a volume.
type imageFiles struct {
	ImageID string
	Files   map[string]fileVersion // by relative path, without directories
}

// fileVersion tells whether a file has changed.
type fileVersion struct {
	Size     int64  `json:",omitempty"`
	Modified int64  `json:",omitempty"` // Unix time in nanoseconds
	Link     string `json:",omitempty"`
}

func versionOf(root *os.Root, name string) (fileVersion, error) {
	info, err := root.Lstat(name)
	if err != nil {
		return fileVersion{}, err
	}
	if info.Mode()&fs.ModeSymlink == 0 {
		return fileVersion{Size: info.Size(), Modified: info.ModTime().UnixNano()}, nil
	}
	link, err := root.Readlink(name)
	return fileVersion{Link: link}, err
}

func listFiles(dir string) (map[string]fileVersion, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	files := map[string]fileVersion{}
	return files, fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name], err = versionOf(root, name)
		}
		return err
	})
}

// noteImageFiles records what the image has supplied to an anonymous volume that is about to be tracked.
func (a *Agent) noteImageFiles(ctx context.Context, c *engine.Storage, target string) {
	if a.cfg.Engine == nil || databaseOf(c) != "" {
		return
	}
	err := a.change(ctx, anonymousLocation(c.Volumes[target].Name), using, func(p place) error {
		return a.supplyImageFiles(ctx, p, c, target)
	})
	if err != nil && ctx.Err() == nil {
		a.cfg.Log.Warn("cannot record which files of a volume come from its image", "container", c.Name, "path", target, "error", err)
	}
}

// updateImageFiles gives the tracked anonymous volumes of a container the files of its image.
func (a *Agent) updateImageFiles(ctx context.Context, t assignment.Task, c *engine.Storage) error {
	for _, v := range t.Volumes {
		isOnlyWriter := v.Exclusive && c.Writable[v.Target] == v.Location.EngineName
		if v.Target == "" || !isOnlyWriter || databaseOf(c) != "" {
			continue
		}
		if err := a.change(ctx, v.Location, using, func(p place) error { return a.supplyImageFiles(ctx, p, c, v.Target) }); err != nil {
			return apierr.Unavailable("volume %s: update the files of its image: %v", v.Source, err)
		}
	}
	return nil
}

// supplyImageFiles only records the files if the location has no list yet, as after a move or a restore.
func (a *Agent) supplyImageFiles(ctx context.Context, p place, c *engine.Storage, target string) error {
	var old imageFiles
	if err := readJSON(p.file(imageFilesFile), &old); err != nil || old.ImageID == c.ImageID {
		return err
	}
	return a.withFreshVolume(ctx, c, target, func(fresh string) error {
		files, err := listFiles(fresh)
		if err == nil && old.ImageID != "" {
			err = mergeFiles(c.Volumes[target].Mountpoint, fresh, old.Files, files)
		}
		if err := errors.Join(err, p.makeDir()); err != nil {
			return err
		}
		return writeJSON(p.file(imageFilesFile), imageFiles{ImageID: c.ImageID, Files: files})
	})
}

// mergeFiles applies the difference between the files of two images to a volume. It takes the new ones
// from the directory fresh, and leaves alone what the program has changed, added or deleted.
func mergeFiles(data, fresh string, old, next map[string]fileVersion) error {
	root, err := os.OpenRoot(data)
	if err != nil {
		return err
	}
	defer root.Close()
	for name, version := range old {
		current, err := versionOf(root, name)
		if err != nil || current != version {
			continue
		}
		if _, isKept := next[name]; isKept {
			err = moveEntry(root, fresh, name)
		} else {
			err = root.Remove(name)
		}
		if err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if _, wasSupplied := old[name]; !wasSupplied {
			if err := addEntry(root, fresh, name); err != nil {
				return err
			}
		}
	}
	return flush(data)
}

// addEntry moves a file that the volume lacks into it, with the directories above it that are missing too.
func addEntry(root *os.Root, fresh, name string) error {
	if _, err := root.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return nil // the program has something there
	}
	if _, err := root.Lstat(filepath.Dir(name)); errors.Is(err, fs.ErrNotExist) {
		return addEntry(root, fresh, filepath.Dir(name))
	}
	return ignoreNotExist(moveEntry(root, fresh, name)) // its directory may be a dangling link
}

func moveEntry(root *os.Root, fresh, name string) error {
	dir, err := root.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.Renameat(unix.AT_FDCWD, filepath.Join(fresh, name), int(dir.Fd()), filepath.Base(name))
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
