package logfile

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// startMargin is more than the times of files lag behind the clock, which is a tick of at most 10 ms, and less than an
// engine needs to start a container.
const startMargin = 15 * time.Millisecond

// rotation returns what the engine has deleted before the first line that is left, or nil.
//
// The engine creates the first file of a log before it starts the container, and each later one for a line that it
// has already received. The oldest file is therefore the first if it is older than its first line.
func (l *Log) rotation(firstLine time.Time) *Loss {
	oldest := l.files[0]
	hasAllFiles := slices.Contains(l.cfg.fileLimits(), oldest.rotations+1)
	hasNeverRotated := oldest.rotations == 0 && !hasAllFiles
	if hasNeverRotated {
		return nil
	}
	createdAt, isKnown := oldest.createdAt()
	switch {
	case isKnown && createdAt.After(firstLine.Add(-startMargin)):
		return &Loss{Cause: Rotated, Until: firstLine}
	case !isKnown && hasAllFiles:
		return &Loss{Cause: PossiblyRotated, Until: firstLine}
	}
	return nil
}

// fileLimits returns the numbers of files at which the engine may begin to delete the oldest.
func (c Config) fileLimits() []int {
	option := func(key, fallback string) int {
		count, _ := strconv.Atoi(cmp.Or(c.Options[key], fallback)) // the engine starts no container with another value
		return max(count, 1)
	}
	const localFiles = "5"
	switch c.Driver {
	case "json-file":
		if c.Options["max-size"] == "" {
			return nil
		}
		return []int{option("max-file", "1")}
	case "local":
		return []int{option("max-file", localFiles)}
	}
	// The engine documents cache-max-file, but up to version 28 at least, its cache reads the driver's max-file instead.
	return []int{option("cache-max-file", localFiles), option("max-file", localFiles)}
}

// createdAt is unknown for a compressed file, which is a later copy, and on some file systems.
func (f file) createdAt() (at time.Time, isKnown bool) {
	if f.isCompressed {
		return time.Time{}, false
	}
	var s unix.Statx_t
	if err := unix.Statx(int(f.handle.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &s); err != nil {
		return time.Time{}, false
	}
	return time.Unix(s.Btime.Sec, int64(s.Btime.Nsec)), s.Mask&unix.STATX_BTIME != 0 && s.Btime.Sec != 0
}
