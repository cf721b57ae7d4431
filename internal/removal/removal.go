// Package removal waits for the removal of a file, which tells a helper process to exit.
package removal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/backoff"
)

const (
	// pollPeriod applies if the kernel refuses a watch, as it does when a user has too many.
	pollPeriod = 500 * time.Millisecond
	// recheckPeriod covers what a watch does not report, such as the renaming of a directory further up.
	recheckPeriod = time.Minute
)

// Wait returns nil when the file or directory at path is missing or has been replaced, or the error of ctx.
func Wait(ctx context.Context, path string) error {
	original, err := os.Stat(path)
	if err != nil {
		return nil // it is already missing
	}
	pause := func() error { return backoff.Pause(ctx, pollPeriod) }
	if events, err := watch(filepath.Dir(path)); err == nil {
		defer events.Close()
		stop := context.AfterFunc(ctx, func() { events.Close() })
		defer stop()
		pause = func() error { return awaitEvent(ctx, events) }
	}
	for isAt(path, original) {
		if err := pause(); err != nil {
			return err
		}
	}
	return nil
}

func isAt(path string, original os.FileInfo) bool {
	current, err := os.Stat(path)
	return err == nil && os.SameFile(original, current)
}

// watch returns a file that becomes readable when an entry of dir is removed or replaced.
func watch(dir string) (*os.File, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}
	events := os.NewFile(uintptr(fd), "inotify")
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_DELETE|unix.IN_MOVE|unix.IN_MOVE_SELF); err != nil {
		return nil, errors.Join(err, events.Close())
	}
	return events, nil
}

// awaitEvent discards the events, because the caller looks at the file itself.
func awaitEvent(ctx context.Context, events *os.File) error {
	_ = events.SetReadDeadline(time.Now().Add(recheckPeriod)) // it fails only after ctx has ended
	_, err := events.Read(make([]byte, 4096))
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return backoff.Pause(ctx, pollPeriod)
}
