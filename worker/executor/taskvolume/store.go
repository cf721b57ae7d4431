// Package taskvolume provides the volumes that the containers of a task share: scratch
// space, directories of secrets and configs, and subpaths of any volume.
//
// Each task has a tmpfs of its own, which holds its directories, a record of its volumes and
// a bind mount for each subpath. It outlives the daemon, but not the host. It is only ever
// unmounted: deleting it recursively would delete the data behind the subpaths.
package taskvolume

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"golang.org/x/sys/unix"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/file"
)

// Config configures a Store.
type Config struct {
	// RunDir holds the mount points of the tasks. Required.
	RunDir string
	// ScratchDir holds the scratch volumes that are on disk.
	ScratchDir string
	// Inspect returns a volume of the engine. If it is nil, their directories are unknown.
	Inspect func(ctx context.Context, name string) (engine.Volume, error)
	Log     *slog.Logger // slog.Default()
}

// Store holds the volumes of a node's tasks. It is safe for concurrent use for different
// containers.
type Store struct{ cfg Config }

// New returns a store. Its directories are created with the first task.
func New(cfg Config) *Store {
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	return &Store{cfg}
}

// Spec lists the volumes of a task.
type Spec struct {
	Volumes []Volume
	FSGroup *runspec.FSGroup
	// Mounts are all mounts of the service. FSGroup applies to the writable volumes among them.
	Mounts []mount.Mount
	// Initialized means that init containers have run, so the volumes must exist already.
	Initialized bool
}

// Volume is a runspec.Volume whose references are resolved. Without Mount and Scratch, it
// is a directory of Files.
type Volume struct {
	Name    string
	Mount   *mount.Mount
	Scratch *runspec.Scratch
	Files   map[string]file.File // by relative path
}

// record is what the containers of a task need to know about its volumes.
type record struct {
	Sources map[string]source `json:"sources"` // by volume name
	FSGroup *runspec.FSGroup  `json:"fsGroup"`
	Owned   []string          `json:"owned"` // the engine volumes that FSGroup applies to
}

type source struct {
	Mount   mount.Mount `json:"mount"`
	Private bool        `json:"private"` // the store has created it
}

// The entries of a task's tmpfs.
const (
	recordFile    = "record.json"
	ownedFile     = "owned" // exists once FSGroup has been applied
	volumesDir    = "volumes"
	containersDir = "containers"
)

func (s *Store) path(taskID string, elements ...string) string {
	return filepath.Join(s.cfg.RunDir, taskID, filepath.Join(elements...))
}

func checkName(kind, name string) error {
	if name == "." || name != filepath.Base(name) || !filepath.IsLocal(name) {
		return apierr.Invalid("invalid %s %q", kind, name)
	}
	return nil
}

// Create creates the volumes of a task. If they exist, it keeps their contents.
func (s *Store) Create(ctx context.Context, taskID string, spec Spec) error {
	if err := checkName("task ID", taskID); err != nil {
		return err
	}
	err := load(s.path(taskID, recordFile), &record{})
	exists := err == nil
	if !exists && spec.Initialized {
		return err
	} else if !exists {
		if err := s.Remove(taskID); err != nil { // the remains of an interrupted attempt
			return err
		}
		if err := mountTmpfs(s.path(taskID), "mode=0700"); err != nil {
			return err
		}
	}
	r := record{Sources: map[string]source{}, FSGroup: spec.FSGroup}
	for _, v := range spec.Volumes {
		if err := checkName("volume name", v.Name); err != nil {
			return err
		}
		r.Sources[v.Name] = s.sourceOf(taskID, v)
		if exists || v.Mount != nil {
			continue
		}
		if err := createVolume(ctx, r.Sources[v.Name].Mount.Source, v, spec.FSGroup); err != nil {
			return fmt.Errorf("create volume %s: %w", v.Name, err)
		}
	}
	for _, m := range spec.Mounts {
		if m.Type == mount.TypeVolume && m.Source != "" && !m.ReadOnly && !slices.Contains(r.Owned, m.Source) {
			r.Owned = append(r.Owned, m.Source)
		}
	}
	return save(s.path(taskID, recordFile), r)
}

func (s *Store) sourceOf(taskID string, v Volume) source {
	if v.Mount != nil {
		return source{Mount: *v.Mount}
	}
	dir := s.path(taskID, volumesDir, v.Name)
	if v.Scratch != nil && !v.Scratch.Memory {
		dir = filepath.Join(s.cfg.ScratchDir, taskID, v.Name)
	}
	return source{Mount: mount.Mount{Type: mount.TypeBind, Source: dir, ReadOnly: v.Scratch == nil}, Private: true}
}

func createVolume(ctx context.Context, dir string, v Volume, group *runspec.FSGroup) error {
	err := os.MkdirAll(dir, 0o700)
	switch {
	case err != nil:
	case v.Scratch == nil:
		err = file.WriteTree(dir, v.Files)
	case v.Scratch.Memory && v.Scratch.Size > 0:
		err = mountTmpfs(dir, "mode=0777,size="+strconv.FormatInt(v.Scratch.Size, 10))
	case v.Scratch.Memory:
		err = mountTmpfs(dir, "mode=0777")
	default:
		err = os.Chmod(dir, 0o777) //nolint:gosec // only root can enter its parent
	}
	if err == nil && group != nil {
		err = setGroup(ctx, dir, runspec.FSGroup{GID: group.GID}, v.Scratch == nil)
	}
	if err != nil {
		return err
	}
	return file.Label(dir)
}

func mountTmpfs(dir, options string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	const flags = unix.MS_NOSUID | unix.MS_NODEV
	err := unix.Mount("tmpfs", dir, "tmpfs", flags, options+",noswap")
	if errors.Is(err, unix.EINVAL) { // before Linux 6.4
		err = unix.Mount("tmpfs", dir, "tmpfs", flags, options)
	}
	if err != nil {
		return fmt.Errorf("mount a tmpfs on %s (the daemon must be root): %w", dir, err)
	}
	return nil
}

// release detaches the mounts at and below path, and removes the empty mount point.
func release(path string) error {
	for unix.Unmount(path, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) == nil {
		continue // mounts can be stacked; if one remains, Remove fails
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Remove removes the volumes that were created for a task, if there are any.
func (s *Store) Remove(taskID string) error {
	if err := checkName("task ID", taskID); err != nil {
		return err
	}
	if err := release(s.path(taskID)); err != nil || s.cfg.ScratchDir == "" {
		return err
	}
	return os.RemoveAll(filepath.Join(s.cfg.ScratchDir, taskID))
}

// Tasks returns the IDs of the tasks that have volumes.
func (s *Store) Tasks() (ids []string, _ error) {
	for _, dir := range []string{s.cfg.RunDir, s.cfg.ScratchDir} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			ids = append(ids, e.Name())
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// Close removes the volumes of all tasks.
func (s *Store) Close() error {
	ids, err := s.Tasks()
	for _, id := range ids {
		err = errors.Join(err, s.Remove(id))
	}
	if removed := os.Remove(s.cfg.RunDir); !errors.Is(removed, fs.ErrNotExist) {
		err = errors.Join(err, removed)
	}
	return err
}

func save(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// load returns ErrNotFound if the file is missing.
func load(path string, into any) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return errdefs.ErrNotFound.WithMessage("the task's volumes were lost when the node restarted")
	} else if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}
