package durable

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

// Stamp is the path of an empty file that holds a time as its modification time. Changing that needs no free space,
// so it can record a loss on a full disk.
type Stamp string

// Prepare creates the file without a time, unless it exists.
func (s Stamp) Prepare() error {
	file, err := os.OpenFile(string(s), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Chtimes(string(s), time.Time{}, time.Unix(0, 0)))
}

// Time returns the zero time if none is recorded, or the file cannot be read.
func (s Stamp) Time() time.Time {
	info, err := os.Stat(string(s))
	if err != nil || info.ModTime().Unix() <= 0 {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

// Advance records a time, unless a later one is recorded.
func (s Stamp) Advance(to time.Time) error {
	if !to.After(s.Time()) {
		return nil
	}
	return os.Chtimes(string(s), time.Time{}, to)
}
