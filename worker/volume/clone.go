package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/backoff"
)

// The snapshot of an xfs volume is on another file system, so it cannot be a reflink. Its large
// changed files are cloned within the volume during the pause, and compared with their copies
// afterwards. The clones have no names, so a crash leaves nothing behind.

const (
	// minCloneBytes is the size from which a clone is faster than a comparison.
	minCloneBytes = 4 << 20
	// maxClones limits the open files.
	maxClones = 4096
	// minCloneRoom is the free space that a volume needs for the writes while its files are cloned.
	minCloneRoom = 128 << 20
	// maxUsedRoom is the share of that space at which the clones are deleted.
	maxUsedRoom    = 0.5
	roomCheckEvery = 20 * time.Millisecond

	// A write to a cloned file splits an extent, and the time for the next clone grows with the
	// number of extents. A window with more than maxWindowExtents is therefore written in one piece.
	windowBytes      = 4 << 20
	maxWindowExtents = 8
)

// errNoCloneRoom makes a snapshot start again without clones, before they fill the volume.
var errNoCloneRoom = errors.New("the volume has too little free space for clones of its files")

// cloneSet holds the files of one volume whose comparison has been postponed. nil postpones nothing.
type cloneSet struct {
	dir  string // in the volume
	room int64  // its free space before the first clone

	mu    sync.Mutex
	files []clonedFile
}

type clonedFile struct {
	*filePair
	clone *os.File
}

// newCloneSet returns nil unless dir is on XFS and has room.
func newCloneSet(dir string) *cloneSet {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Type != unix.XFS_SUPER_MAGIC {
		return nil
	}
	s, err := space(dir)
	if err != nil || s.Free < minCloneRoom {
		return nil
	}
	return &cloneSet{dir: dir, room: s.Free}
}

// postpone clones the source of a pair, and makes the target look up to date to rsync.
// It reports whether it has taken over the pair.
func (c *cloneSet) postpone(pair *filePair) bool {
	if c == nil || pair.size < minCloneBytes {
		return false
	}
	if _, err := unix.Fgetxattr(int(pair.source.Fd()), "security.capability", nil); err == nil {
		return false // a later write would remove it from the target
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.files) == maxClones {
		return false
	}
	clone, err := os.OpenFile(c.dir, unix.O_TMPFILE|os.O_RDWR, 0o600)
	if err != nil {
		return false
	}
	isCloned := unix.IoctlFileClone(int(clone.Fd()), int(pair.source.Fd())) == nil
	if !isCloned || pair.target.Truncate(pair.size) != nil || pair.setModTime() != nil {
		_ = clone.Close() // deletes it
		return false
	}
	c.files = append(c.files, clonedFile{pair, clone})
	return true
}

// close deletes the remaining clones. Their targets then have the right size and mtime, but not the content.
func (c *cloneSet) close() {
	if c == nil {
		return
	}
	for _, f := range c.files {
		f.close()
	}
	c.files = nil
}

func (f clonedFile) close() {
	f.filePair.close()
	_ = f.clone.Close() // deletes it
}

// hasUsed reports whether the volume has lost more than this share of its free space.
func (c *cloneSet) hasUsed(share float64) bool {
	s, err := space(c.dir)
	return err != nil || float64(c.room-s.Free) > share*float64(c.room)
}

// applyClones completes the copies while the containers are running again.
func applyClones(ctx context.Context, sets []*cloneSet) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	for _, c := range sets {
		watching.Go(func() {
			for backoff.Pause(ctx, roomCheckEvery) == nil {
				if c.hasUsed(maxUsedRoom) {
					cancel(errNoCloneRoom)
				}
			}
		})
	}
	for _, c := range sets {
		for len(c.files) > 0 {
			if c.hasUsed(maxUsedRoom) {
				return errNoCloneRoom
			}
			f := c.files[0]
			if err := f.patch(ctx, f.clone, func(int64) {}); err != nil {
				return errors.Join(context.Cause(ctx), err)
			}
			c.defragment(ctx, f.filePair)
			f.close()
			c.files = c.files[1:]
		}
	}
	return nil
}

// defragment rewrites the fragmented windows of a source that has a clone. Unsharing a range is atomic
// for the file's writers, and changes only its timestamps. A failure leaves the rest for the next snapshot.
func (c *cloneSet) defragment(ctx context.Context, f *filePair) {
	extents := extentsPerWindow(ctx, f.source)
	for offset := int64(0); offset+windowBytes <= f.size && ctx.Err() == nil; offset += windowBytes {
		if extents[offset/windowBytes] <= maxWindowExtents {
			continue
		}
		hole, err := f.source.Seek(offset, unix.SEEK_HOLE)
		if err != nil || hole < offset+windowBytes { // extents cannot merge across it
			continue
		}
		if c.hasUsed(maxUsedRoom/2) || unshare(f.source, offset, windowBytes) != nil {
			return
		}
	}
}

func unshare(f *os.File, offset, length int64) error {
	writable, err := reopen(f, os.O_WRONLY)
	if err != nil {
		return err
	}
	defer writable.Close()
	return unix.Fallocate(int(writable.Fd()), unix.FALLOC_FL_UNSHARE_RANGE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
}

// extentsPerWindow counts the extents that start in each window. It is empty if xfs_io fails.
func extentsPerWindow(ctx context.Context, f *os.File) map[int64]int {
	const sectorBytes = 512
	list := exec.CommandContext(ctx, "xfs_io", "-r", "-c", "fiemap", "/proc/self/fd/3")
	list.ExtraFiles = []*os.File{f}
	out, _ := list.Output() // the file then stays as it is
	counts := map[int64]int{}
	for line := range strings.Lines(string(out)) {
		var number, sector int64
		if _, err := fmt.Sscanf(strings.TrimSpace(line), "%d: [%d..", &number, &sector); err == nil {
			counts[sector*sectorBytes/windowBytes]++
		}
	}
	return counts
}
