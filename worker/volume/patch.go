package volume

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/docker/docker/api/types/versions"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"shoal/core/volumerpc"
)

// rsync writes a changed file whole, and the files of a database are large and always changed.
// A copy on one node therefore first writes the changed blocks of the files that its target has.
// rsync then adds and deletes files, and sets their attributes. Between nodes, rsync updates them in place.
// A new snapshot gets its large files in the same way, because rsync would pass them through three processes.

const (
	// compareBytes fits in a processor's cache twice.
	compareBytes = 256 << 10
	maxPatchers  = 4
	// writebackBytes of a growing file are sent to the disk at a time, so that it works during the copy.
	writebackBytes = 16 << 20
	// minPlaceholderBytes is the size from which the content of a file costs more than its creation.
	minPlaceholderBytes = 1 << 20

	// minInPlaceBytes is the size of a file from which fewer writes outweigh sending more of a file whose content has shifted.
	minInPlaceBytes = 16 << 20
	// minInPlaceRsync can open other users' files in sticky directories despite fs.protected_regular.
	minInPlaceRsync = "3.2.4"
)

// canUpdateInPlace reports whether rsync may write into the files of the target. It would write through
// hard links, which only a final pass has removed, and it fills the holes of what it writes.
func (t *pass) canUpdateInPlace(ctx context.Context) bool {
	isRemoteUpdate := t.final && t.localSource == "" && !isEmpty(t.to.data)
	if !isRemoteUpdate || t.source.Largest < minInPlaceBytes || !t.source.hasFewHoles() {
		return false
	}
	return canRsyncUpdateInPlace(ctx)
}

func canRsyncUpdateInPlace(ctx context.Context) bool {
	path, err := findTool(volumerpc.Rsync)
	return err == nil && !versions.LessThan(programVersion(ctx, path), minInPlaceRsync)
}

// hasFewHoles reports whether filling the holes takes little space, and no more than a temporary copy of a file.
func (u usage) hasFewHoles() bool {
	return u.Filled > 0 && u.Filled-u.Allocated <= min(u.Largest, u.Allocated/8)
}

// createPlaceholders gives an empty target an empty file for each large one, which patchFiles then fills.
// It leaves out a target of a fixed size, which may lack room for rsync's second copy of a file that has grown since.
func createPlaceholders(ctx context.Context, source string, to place) error {
	if to.hasImage() || !isEmpty(to.data) {
		return nil
	}
	target, err := os.OpenRoot(to.data)
	if err != nil {
		return err
	}
	defer target.Close()
	return walk(ctx, source, func(e *treeEntry) {
		isLarge := e.is(unix.S_IFREG) && e.Size >= minPlaceholderBytes
		if isLarge && e.Nlink == 1 && target.MkdirAll(filepath.Dir(e.path()), 0o700) == nil {
			_ = target.WriteFile(e.path(), nil, 0o600) // rsync copies what is missing
		}
	})
}

// patchFiles gives the regular files in the target the content and the mtime of their sources.
// The target must have no hard links.
func (t *pass) patchFiles(ctx context.Context) error {
	source, err := os.OpenRoot(t.localSource)
	if err != nil {
		return err
	}
	defer source.Close()
	mayDiffer := t.source.changedPaths()
	patching, ctx := errgroup.WithContext(ctx)
	patching.SetLimit(min(runtime.NumCPU(), maxPatchers))
	var reporting sync.Mutex
	t.patched = 0
	report := func(bytes int64) {
		reporting.Lock()
		defer reporting.Unlock()
		t.patched += bytes
		t.reportBytes(t.patched)
	}
	err = walk(ctx, t.to.data, func(e *treeEntry) {
		if !e.is(unix.S_IFREG) || !mayDiffer(e.path()) {
			return
		}
		pair, err := openPair(source, e)
		patching.Go(func() error {
			if pair == nil {
				return err
			}
			if t.clones.postpone(pair) {
				return nil
			}
			defer pair.close()
			return pair.patch(ctx, pair.source, report)
		})
	})
	return cmp.Or(patching.Wait(), err)
}

// changedPaths returns a function that reports whether a file may differ from its copy.
func (s sourceScan) changedPaths() func(path string) bool {
	if s.Changes == nil {
		return func(string) bool { return true }
	}
	changed := map[string]bool{}
	for _, f := range s.Changes.Files {
		changed[string(f.Path)] = true
	}
	return func(path string) bool { return changed[path] }
}

// filePair is a regular file and its copy, with the size and the mtime that the copy is to get.
type filePair struct {
	source, target *os.File
	size           int64
	modTime        time.Time
}

// openPair returns nil if the source has no regular file at the path of the copy.
func openPair(root *os.Root, copied *treeEntry) (*filePair, error) {
	// A container can put a device or a FIFO there at any time, and those must not be opened.
	handle, err := root.OpenFile(copied.path(), unix.O_PATH|unix.O_NOFOLLOW, 0)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer handle.Close()
	info, err := handle.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, err
	}
	source, err := reopen(handle, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Openat(copied.parent.fd, copied.name, unix.O_RDWR|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, errors.Join(err, source.Close())
	}
	return &filePair{source: source, target: os.NewFile(uintptr(fd), copied.path()), size: info.Size(), modTime: info.ModTime()}, nil
}

// reopen fails instead of waiting for a lease that a paused process holds on the file.
func reopen(f *os.File, mode int) (*os.File, error) {
	return os.OpenFile(procPath(f), mode|unix.O_NONBLOCK, 0)
}

func procPath(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }

// close ignores errors, because the file system is flushed before the copy counts.
func (p *filePair) close() {
	_ = p.source.Close()
	_ = p.target.Close()
}

// patch writes the blocks in which the target differs from content. It reports the bytes that it adds.
func (p *filePair) patch(ctx context.Context, content *os.File, added func(bytes int64)) error {
	oldSize, err := p.target.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if err := p.target.Truncate(p.size); err != nil {
		return err
	}
	wanted := make([]byte, min(p.size, compareBytes))
	present := make([]byte, len(wanted))
	for offset := int64(0); offset < p.size; offset += compareBytes {
		n, err := content.ReadAt(wanted[:min(p.size-offset, compareBytes)], offset)
		if err != nil && !errors.Is(err, io.EOF) { // a live file can shrink, which the final pass notices
			return err
		}
		if offset >= oldSize {
			clear(present)
			added(int64(n))
		} else if _, err := p.target.ReadAt(present[:n], offset); err != nil {
			return err
		}
		if err := cmp.Or(p.writeChanges(wanted[:n], present[:n], offset), ctx.Err()); err != nil {
			return err
		}
		if end := offset + compareBytes; offset >= oldSize && end%writebackBytes == 0 {
			// The flush at the end reports failures.
			_ = unix.SyncFileRange(int(p.target.Fd()), end-writebackBytes, writebackBytes, unix.SYNC_FILE_RANGE_WRITE)
		}
	}
	return p.setModTime()
}

func (p *filePair) setModTime() error {
	modTime, err := unix.TimeToTimespec(p.modTime)
	if err != nil {
		return err
	}
	return unix.UtimesNano(procPath(p.target), []unix.Timespec{{Nsec: unix.UTIME_OMIT}, modTime})
}

// writeChanges writes each run of differing blocks with one call.
func (p *filePair) writeChanges(wanted, present []byte, offset int64) error {
	differs := func(at int) bool {
		end := min(at+blockBytes, len(wanted))
		return !bytes.Equal(wanted[at:end], present[at:end])
	}
	for start := 0; start < len(wanted); start += blockBytes {
		end := start
		for end < len(wanted) && differs(end) {
			end = min(end+blockBytes, len(wanted))
		}
		if err := p.writeSparse(wanted[start:end], offset+int64(start)); err != nil {
			return err
		}
		start = end
	}
	return nil
}

// writeSparse turns blocks of zeros into holes, as rsync does.
func (p *filePair) writeSparse(data []byte, offset int64) error {
	const punchHole = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	for len(data) > 0 {
		length, isZero := leadingRun(data)
		isHole := isZero && unix.Fallocate(int(p.target.Fd()), punchHole, offset, int64(length)) == nil
		if !isHole {
			if _, err := p.target.WriteAt(data[:length], offset); err != nil {
				return err
			}
		}
		data = data[length:]
		offset += int64(length)
	}
	return nil
}
