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
func (a *Agent) Examine(ctx context.Context, t assignment.Task, containerID string) (_ *taskstate.Storage, isComplete bool, _ error) {
	c, err := a.engine.Storage(ctx, containerID)
	if err != nil {
		return nil, false, err
	}
	e := examination{agent: a, task: t, container: c, found: &taskstate.Storage{Database: databaseOf(c)}}
	isComplete = true
	for _, target := range slices.Sorted(maps.Keys(c.Writable)) {
		isFinal := e.examineMount(ctx, target)
		isComplete = isComplete && isFinal
	}
	return e.found, isComplete, ctx.Err()
}

// examination is the search for data in the writable mounts of a container. Its methods add to found, and
// report whether a later search would find the same.
type examination struct {
	agent     *Agent
	task      assignment.Task
	container *engine.Storage
	found     *taskstate.Storage
}

func (e examination) examineMount(ctx context.Context, target string) (isFinal bool) {
	c := e.container
	source := c.Writable[target]
	m := taskstate.DataMount{Target: target, Private: isPrivate(c, target)}
	if path.IsAbs(source) {
		m.HostPath = source
		return e.examineBind(ctx, m)
	}
	m.Volume = source
	if e.task.VolumeOf(m) != nil {
		return e.add(m, true)
	}
	if e.task.Job || !isOwnAnonymous(c, target) || datapath.IsTemporary(target) {
		return true
	}
	hasData := hasChanged(ctx, c, target)
	if hasData {
		e.agent.noteImageFiles(ctx, c, target)
	}
	return e.add(m, hasData)
}

func (e examination) examineBind(ctx context.Context, m taskstate.DataMount) (isFinal bool) {
	a := e.agent
	name := a.hostPath(m.HostPath)
	mayHoldData := slices.Contains(e.task.HostData(), m.HostPath)
	if mayHoldData && a.cfg.Host == nil { // a simulated host has no mount points
		m.Boundary = hostinfo.Boundary(name)
	}
	tracked := e.task.VolumeOf(m)
	switch {
	case tracked != nil && tracked.Location.Path == m.HostPath:
	case !mayHoldData:
		return true
	case hostinfo.OnSharedStorage(name): // its server may be unreachable, so it is not touched
		e.found.Untracked = append(e.found.Untracked, m.HostPath)
		return true
	case !slices.Contains(e.task.Directories(), m.HostPath):
		return e.examineSystemPath(ctx, m.HostPath)
	case a.isOnDisk(m.HostPath, fs.FileMode.IsRegular):
		m.File = true
		m.Private = false
		m.Unchanged = true // the writer of its directory looks for changes
		e.found.Mounts = append(e.found.Mounts, m)
		return true
	case !a.mountsDirectoryOnDisk(e.container, m.HostPath):
		return true
	case !hasAnyFile(ctx, name):
		return e.add(m, false)
	}
	mayBeUnchanged := e.found.Database == "" && (tracked == nil || tracked.Unchanged)
	m.Unchanged = mayBeUnchanged && !hasChangedIn(ctx, e.container, name+"/")
	return e.add(m, true)
}

// examineSystemPath ignores the files that are directly in /etc, such as localtime, because those are the host's.
func (e examination) examineSystemPath(ctx context.Context, source string) (isFinal bool) {
	isOwnFile := path.Dir(source) != "/etc" && e.agent.isOnDisk(source, fs.FileMode.IsRegular)
	if !isOwnFile && !e.agent.isDirectoryOnDisk(source) {
		return true
	}
	hasData := isOwnFile || hasAnyFile(ctx, e.agent.hostPath(source))
	if hasData {
		e.found.Untracked = append(e.found.Untracked, source)
	}
	return hasData
}

func (e examination) add(m taskstate.DataMount, hasData bool) (isFinal bool) {
	if hasData {
		e.found.Mounts = append(e.found.Mounts, m)
	} else if m.Private {
		e.found.Unwritten = m.Target
	}
	return hasData && !m.Unchanged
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
	return a.isOnDisk(hostPath, fs.FileMode.IsDir)
}

func (a *Agent) isOnDisk(hostPath string, hasType func(fs.FileMode) bool) bool {
	dir := a.hostPath(hostPath)
	var system unix.Statfs_t
	isSimulated := a.cfg.Host != nil // its disks are in memory
	isInMemory := !isSimulated && unix.Statfs(dir, &system) == nil && system.Type == unix.TMPFS_MAGIC
	info, err := os.Stat(dir)
	return err == nil && hasType(info.Mode()) && !isInMemory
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

func hasAnyFile(ctx context.Context, dir string) bool {
	return hasFile(ctx, dir+"/", func(string, fs.FileInfo) bool { return true })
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
