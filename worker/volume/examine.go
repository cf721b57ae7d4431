package volume

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/datapath"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/host/hostinfo"
	"shoal/worker/engine"
)

// Examine implements executor.Storage.
func (a *Agent) Examine(ctx context.Context, t assignment.Task, containerID string) (s *taskstate.Storage, isComplete bool, _ error) {
	c, err := a.engine.Storage(ctx, containerID)
	if err != nil {
		return nil, false, err
	}
	s = &taskstate.Storage{Database: databaseOf(c)}
	isComplete = true
	for _, target := range slices.Sorted(maps.Keys(c.Writable)) {
		source := c.Writable[target]
		m := taskstate.DataMount{Target: target, Volume: source, Private: isPrivate(c, target)}
		if path.IsAbs(source) {
			m.Volume = ""
			m.HostPath = source
		}
		tracked := t.VolumeOf(m)
		hasData := tracked != nil
		isBound := slices.Contains(t.Directories(), m.HostPath)
		switch {
		case hasData:
		case isBound && hostinfo.OnSharedStorage(a.hostPath(m.HostPath)): // its server may be unreachable, so it is not touched
			s.Remote = append(s.Remote, m.HostPath)
			continue
		case isBound && a.mountsDirectoryOnDisk(c, m.HostPath):
			hasData = hasFile(ctx, a.hostPath(m.HostPath)+"/", func(string, fs.FileInfo) bool { return true })
		case !t.Job && isOwnAnonymous(c, target) && !datapath.IsTemporary(target):
			hasData = hasChanged(ctx, c, target)
			if hasData {
				a.noteImageFiles(ctx, c, target)
			}
		default:
			continue
		}
		mayBeUnchanged := hasData && m.HostPath != "" && s.Database == "" && (tracked == nil || tracked.Unchanged)
		m.Unchanged = mayBeUnchanged && !hasChangedIn(ctx, c, a.hostPath(m.HostPath)+"/")
		if hasData {
			s.Mounts = append(s.Mounts, m)
		} else if m.Private {
			s.Unwritten = target
		}
		isComplete = isComplete && hasData && !m.Unchanged
	}
	return s, isComplete, ctx.Err()
}

// AnonymousData implements volumerpc.FileAgent.
func (a *Agent) AnonymousData(ctx context.Context, containerID string) (data []volumespec.AnonymousData, _ error) {
	c, err := a.engine.Storage(ctx, containerID)
	if err != nil {
		return nil, ignoreNotFound(err)
	}
	for _, target := range slices.Sorted(maps.Keys(c.Volumes)) {
		if isOwnAnonymous(c, target) && !datapath.IsTemporary(target) && hasChanged(ctx, c, target) {
			data = append(data, volumespec.AnonymousData{Target: target, Directory: c.Volumes[target].Mountpoint})
		}
	}
	return data, ctx.Err()
}

// databaseOf names the database that a container is, or returns "".
func databaseOf(c *engine.Storage) string {
	for _, port := range c.Ports {
		if name := datapath.Database(port); name != "" {
			return name
		}
	}
	return ""
}

// isPrivate reports whether a container expects to have the files at the target of a mount to itself. A database that
// has a mount for a VOLUME of its image keeps its files there, and may share others, such as a directory for dumps.
func isPrivate(c *engine.Storage, target string) bool {
	var declared []string
	for _, dir := range c.ImageVolumes {
		if dir = path.Join("/", dir); !datapath.IsTemporary(dir) {
			declared = append(declared, dir)
		}
	}
	holdsVolume := slices.ContainsFunc(declared, func(dir string) bool { return datapath.Within(dir, target) })
	if holdsVolume || databaseOf(c) == "" || datapath.IsTemporary(target) {
		return holdsVolume
	}
	overlapsVolume := func(mounted string) bool {
		return slices.ContainsFunc(declared, func(dir string) bool { return datapath.Within(dir, mounted) || datapath.Within(mounted, dir) })
	}
	for other := range c.Writable {
		if overlapsVolume(other) && !volumerpc.IsAnonymous(c.Writable[other]) {
			return overlapsVolume(target)
		}
	}
	return true
}

func (a *Agent) isDirectoryOnDisk(hostPath string) bool {
	dir := a.hostPath(hostPath)
	var system unix.Statfs_t
	isSimulated := a.cfg.Host != nil // its disks are in memory
	isInMemory := !isSimulated && unix.Statfs(dir, &system) == nil && system.Type == unix.TMPFS_MAGIC
	info, err := os.Stat(dir)
	return err == nil && info.IsDir() && !isInMemory
}

// mountsDirectoryOnDisk includes a directory that the start of the container has yet to create.
func (a *Agent) mountsDirectoryOnDisk(c *engine.Storage, hostPath string) bool {
	_, err := os.Stat(a.hostPath(hostPath))
	willBeCreated := c.StartedAt.IsZero() && errors.Is(err, fs.ErrNotExist)
	return willBeCreated || a.isDirectoryOnDisk(hostPath)
}

// isOwnAnonymous reports whether the engine has created the volume at a target for this container.
func isOwnAnonymous(c *engine.Storage, target string) bool {
	name := c.Volumes[target].Name
	for _, m := range c.Host.Mounts {
		if m.Source == name {
			return false
		}
	}
	return volumerpc.IsAnonymous(name)
}

// hasChanged reports whether a container has added or modified a file in the volume that its image has filled.
// A new owner or mode is no change. A file that was unpacked has an old modification time, but is new to the disk.
func hasChanged(ctx context.Context, c *engine.Storage, target string) bool {
	return hasChangedIn(ctx, c, c.Volumes[target].Mountpoint)
}

func hasChangedIn(ctx context.Context, c *engine.Storage, dir string) bool {
	return !c.StartedAt.IsZero() && hasFile(ctx, dir, func(name string, info fs.FileInfo) bool {
		return info.ModTime().After(c.CreatedAt) || birthTime(name).After(c.StartedAt)
	})
}

// birthTime returns the time of the last status change where the file system records no other.
func birthTime(name string) time.Time {
	var s unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME|unix.STATX_CTIME, &s) != nil {
		return time.Time{}
	}
	if s.Mask&unix.STATX_BTIME == 0 {
		s.Btime = s.Ctime
	}
	return time.Unix(s.Btime.Sec, int64(s.Btime.Nsec))
}

// hasFile reports whether a regular file in a tree matches. It follows no symbolic link.
func hasFile(ctx context.Context, dir string, match func(name string, info fs.FileInfo) bool) (found bool) {
	_ = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return ctx.Err() // a live volume changes during the walk
		}
		if info, err := entry.Info(); err == nil && match(name, info) {
			found = true
			return fs.SkipAll
		}
		return ctx.Err()
	})
	return found
}
