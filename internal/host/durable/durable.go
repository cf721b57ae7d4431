// Package durable changes files so that a crash, or a loss of power, leaves
// either the old content or the new one.
package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Write replaces the file at path in one step, with mode 0600: after it
// returns the new content is on disk, before it the old one is.
func Write(path string, data []byte) error {
	temp, err := writeTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*", data)
	if err != nil {
		return fmt.Errorf("write %s: %w", filepath.Base(path), err)
	}
	if err := os.Rename(temp, path); err != nil {
		return fmt.Errorf("write %s: %w", filepath.Base(path), errors.Join(err, os.Remove(temp)))
	}
	return SyncDir(filepath.Dir(path))
}

func writeTemp(dir, pattern string, data []byte) (path string, err error) {
	file, err := os.CreateTemp(dir, pattern) // mode 0600
	if err != nil {
		return "", err
	}
	err = writeInSteps(file, data)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return file.Name(), nil
}

// stepSize is how much waits for the disk at a time. Whoever else brings something to
// it, like an entry of the log, waits for that, too.
const stepSize = 4 << 20

func writeInSteps(file *os.File, data []byte) error {
	for {
		n := min(len(data), stepSize)
		if _, err := file.Write(data[:n]); err != nil {
			return err
		}
		if err := file.Sync(); err != nil || n == len(data) {
			return err
		}
		data = data[n:]
	}
}

// Remove removes the file at path for good. One that is not there is fine.
func Remove(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes what was created, renamed and removed in a directory last.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" { // which cannot flush a directory
		return nil
	}
	handle, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(handle.Sync(), handle.Close())
}
