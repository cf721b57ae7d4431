package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/host/hostinfo"
)

// The final pass of a copy need not read the files that have not changed since before the first
// pass. Their ctime shows that, under the conditions that ADR 45 explains.

const (
	// ctimeMargin covers coarse timestamps, and asynchronous writes that the disk has yet to complete.
	ctimeMargin = 30 * time.Second
	// maxChangeBytes limits the list of changed files, which travels in an HTTP header.
	maxChangeBytes = 2 << 20
)

// checkpoint is an instant after which every write to a source updates the ctime of its file.
type checkpoint struct {
	Source   string    // identifies the boot, the file system and the directory
	At       time.Time // by the source's clock
	BootTime time.Time // changes when that clock is set
}

// sourceScan describes a source for one pass.
type sourceScan struct {
	usage
	Checkpoint *checkpoint `json:",omitempty"` // taken before a first pass
	Changes    *changes    `json:",omitempty"` // for a final pass; nil: any file may have changed
}

// changes lists the files that may have been written, replaced or moved since a checkpoint.
type changes struct {
	Files []changedFile
	bytes int
}

type changedFile struct {
	Path    []byte // need not be UTF-8
	Size    int64
	ModTime int64 // Unix time
}

// currentCheckpoint returns nil unless the file system updates the ctime on writes through mmap.
func currentCheckpoint(dir string) *checkpoint {
	var fs unix.Statfs_t
	var uptime unix.Timespec
	identity, err := identityOf(dir)
	if err != nil || unix.Statfs(dir, &fs) != nil || unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime) != nil {
		return nil
	}
	if !slices.Contains([]uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC}, uint32(fs.Type)) {
		return nil
	}
	now := time.Now().Round(0)
	return &checkpoint{Source: fmt.Sprint(hostinfo.BootID(), fs.Fsid, identity), At: now, BootTime: now.Add(-time.Duration(uptime.Nano()))}
}

// validFor reports whether the checkpoint is one of dir, and the clock has not been set since.
func (c *checkpoint) validFor(dir string) bool {
	now := currentCheckpoint(dir)
	return c != nil && now != nil && c.Source == now.Source && c.BootTime.Sub(now.BootTime).Abs() < time.Second
}

// scanFirst measures a source and takes a checkpoint.
func scanFirst(ctx context.Context, dir string) (sourceScan, error) {
	s := sourceScan{Checkpoint: currentCheckpoint(dir)}
	err := walk(ctx, dir, func(e *treeEntry) {
		s.add(e)
		if s.Checkpoint != nil && e.is(unix.S_IFREG) {
			awaitWrites(e)
		}
	})
	if err != nil {
		return s, fmt.Errorf("measure %s: %w", dir, err)
	}
	// Only the first write to a clean page of a mapping updates the ctime.
	if s.Checkpoint != nil && flush(dir) != nil {
		s.Checkpoint = nil // a failing disk must not prevent the move away from it
	}
	return s, nil
}

// awaitWrites waits for the write calls in progress, which set the ctime when they began.
// Removing an attribute that does not exist takes the inode's lock, and changes nothing.
func awaitWrites(e *treeEntry) {
	_ = unix.Lremovexattr(fmt.Sprintf("/proc/self/fd/%d/%s", e.parent.fd, e.name), "trusted.shoal.none")
}

// scanFinal measures a source that nothing writes to, and lists its changes. since may be nil.
func scanFinal(ctx context.Context, dir string, since *checkpoint) (sourceScan, error) {
	var s sourceScan
	if since.validFor(dir) {
		s.Changes = &changes{}
	}
	err := walk(ctx, dir, func(e *treeEntry) {
		s.add(e)
		if s.Changes != nil && e.is(unix.S_IFREG) && since.mayHaveChanged(e) {
			s.Changes = s.Changes.with(e)
		}
	})
	if err != nil {
		return s, fmt.Errorf("measure %s: %w", dir, err)
	}
	return s, nil
}

// mayHaveChanged reports whether a file's path can have led to other data since the checkpoint.
func (c *checkpoint) mayHaveChanged(file *treeEntry) bool {
	recent := func(e *treeEntry) bool { return !time.Unix(e.Ctim.Unix()).Before(c.At.Add(-ctimeMargin)) }
	// rsync reads a file with several links through only one of its paths.
	if recent(file) || file.Nlink > 1 {
		return true
	}
	for e := file; e.parent != nil; e = e.parent {
		renamed := recent(e) && recent(e.parent)
		if renamed || e.Dev != e.parent.Dev {
			return true
		}
	}
	return false
}

// with adds a file, or returns nil if the list becomes too long.
func (c *changes) with(e *treeEntry) *changes {
	const overhead = 80
	path := e.path()
	c.bytes += len(path) + overhead
	if c.bytes > maxChangeBytes {
		return nil
	}
	c.Files = append(c.Files, changedFile{Path: []byte(path), Size: e.Size, ModTime: time.Unix(e.Mtim.Unix()).Unix()})
	return c
}

// markChanges makes the changed files in a copy differ from their sources in size or mtime, so that
// rsync transfers them. It returns false if rsync must compare all files by checksum instead.
func (s sourceScan) markChanges(copyDir string) bool {
	if s.Changes == nil {
		return false
	}
	root, err := os.OpenRoot(copyDir)
	if err != nil {
		return false
	}
	defer root.Close()
	// Most of these files are probably equal, and a transfer costs about eight times as much as a checksum.
	budget := s.Apparent / 8
	for _, f := range s.Changes.Files {
		info, err := root.Lstat(string(f.Path))
		if os.IsNotExist(err) || errors.Is(err, unix.ENOTDIR) {
			continue
		} else if err != nil {
			return false
		}
		if !info.Mode().IsRegular() || info.Size() != f.Size || info.ModTime().Unix() != f.ModTime {
			continue
		}
		budget -= f.Size
		if budget < 0 || root.Chtimes(string(f.Path), time.Time{}, otherTime(f.ModTime)) != nil {
			return false
		}
	}
	return true
}

// otherTime returns a time that differs from the given Unix time, and that every file system can store.
func otherTime(seconds int64) time.Time {
	const year2001 = 1_000_000_000
	if seconds == year2001 {
		return time.Unix(year2001+60, 0)
	}
	return time.Unix(year2001, 0)
}

// keepCheckpoint notes that a location has all files of its source that have not changed since
// a checkpoint. It is only in memory, because a crash can damage the copy.
func (a *Agent) keepCheckpoint(locationID string, c *checkpoint) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.checkpoints[locationID] = c
}

// takeCheckpoint returns the checkpoint of a location that is about to change, or nil, and forgets it.
func (a *Agent) takeCheckpoint(locationID string) *checkpoint {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.checkpoints[locationID]
	delete(a.checkpoints, locationID)
	return c
}
