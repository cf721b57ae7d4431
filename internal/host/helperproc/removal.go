package helperproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// pollPeriod applies if the kernel refuses a watch, or a file has left its watched directory.
const pollPeriod = 500 * time.Millisecond

// RemovalWatch notices that one of some files is removed. It holds them open,
// so that it works in a process that may no longer look up their paths. It lasts as long as the process.
type RemovalWatch struct {
	paths  map[int]string // by descriptor, without symbolic links
	events *os.File       // nil: poll
}

// NewRemovalWatch opens the files or directories at paths.
func NewRemovalWatch(paths ...string) (*RemovalWatch, error) {
	w := &RemovalWatch{paths: map[int]string{}}
	for _, path := range paths {
		fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", path, err)
		}
		w.paths[fd] = currentPath(fd)
	}
	w.events = w.subscribe()
	return w, nil
}

// currentPath returns "" if it is unknown.
func currentPath(fd int) string {
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd))
	return path
}

// subscribe returns nil if the kernel refuses, as it does when a user has too many watches.
func (w *RemovalWatch) subscribe() *os.File {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil
	}
	events := os.NewFile(uintptr(fd), "inotify")
	for _, path := range w.paths {
		_, fileErr := unix.InotifyAddWatch(fd, path, unix.IN_ATTRIB|unix.IN_MOVE_SELF)
		_, parentErr := unix.InotifyAddWatch(fd, filepath.Dir(path), unix.IN_DELETE) // an open directory does not report its removal
		if errors.Join(fileErr, parentErr) != nil {
			events.Close()
			return nil
		}
	}
	return events
}

// Wait returns nil once a file has been removed.
func (w *RemovalWatch) Wait() error {
	for {
		isWatched := w.events != nil
		for fd, path := range w.paths {
			var stat unix.Stat_t
			if err := unix.Fstat(fd, &stat); err != nil || stat.Nlink == 0 {
				return err
			}
			isWatched = isWatched && currentPath(fd) == path
		}
		if !isWatched || w.awaitEvent() != nil {
			<-time.After(pollPeriod)
		}
	}
}

// awaitEvent discards the events, because Wait looks at the files themselves.
func (w *RemovalWatch) awaitEvent() error {
	_, err := w.events.Read(make([]byte, unix.SizeofInotifyEvent+unix.NAME_MAX+1))
	return err
}
