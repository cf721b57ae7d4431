// Package logfile reads a container's log from the files of the Docker Engine: those of the drivers json-file and
// local, and the cache that the engine keeps for drivers that cannot be read.
//
// The engine's API cannot take its place. It decodes a log from its start to find recent lines, skips the rest of a
// file after a damaged record without an error, and does not say whether it has deleted lines.
package logfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// openAttempts outlast a rotation, in which the engine renames each file of a log.
const openAttempts = 200

// Config describes the log of a container.
type Config struct {
	// Dir is the engine's directory for the container, whose name is the container's ID. "" means that it is unknown.
	Dir    string
	Driver string
	// Options include those that the container has from the engine's daemon.json.
	Options map[string]string
	// IsRunning means that the last record may not have been written completely yet.
	IsRunning bool
}

// layout returns the path of the file that the engine writes to, and its format.
func (c Config) layout() (string, format) {
	switch c.Driver {
	case "json-file":
		return filepath.Join(c.Dir, filepath.Base(c.Dir)+"-json.log"), jsonFormat()
	case "local":
		return filepath.Join(c.Dir, "local-logs", "container.log"), localFormat()
	}
	return filepath.Join(c.Dir, "container-cached.log"), localFormat()
}

// Log is the content that a log had when it was opened.
type Log struct {
	cfg    Config
	format format
	files  []file // oldest first; at least one
}

// file is one file of a log.
type file struct {
	name
	handle *os.File
	info   fs.FileInfo
}

// name is what a directory says about a file.
type name struct {
	path         string
	rotations    int // 0 for the file that is written to
	isCompressed bool
}

var errRotating = errors.New("the engine rotates it too often; raise the logging option max-size")

// Open returns fs.ErrNotExist if there are no files, as with the driver journald or after the container's removal.
func Open(cfg Config) (*Log, error) {
	if cfg.Dir == "" {
		return nil, fs.ErrNotExist
	}
	path, format := cfg.layout()
	files, err := openFiles(path)
	for attempt := 1; errors.Is(err, errRotating) && attempt < openAttempts; attempt++ {
		files, err = openFiles(path)
	}
	if err != nil {
		return nil, fmt.Errorf("open the log %s: %w", path, err)
	}
	return &Log{cfg: cfg, format: format, files: files}, nil
}

// Close releases the files.
func (l *Log) Close() { closeFiles(l.files) }

func closeFiles(files []file) {
	for _, f := range files {
		_ = f.handle.Close() // it was only read
	}
}

// openFiles returns errRotating unless the files were the whole log at one moment.
func openFiles(path string) (files []file, err error) {
	names, err := list(path)
	if err != nil {
		return nil, err
	}
	for _, n := range names {
		f, err := openFile(n)
		if err != nil {
			closeFiles(files)
			return nil, err
		}
		files = append(files, f)
	}
	namesAfter, err := list(path)
	isUnchanged := err == nil && slices.Equal(names, namesAfter) && !slices.ContainsFunc(files, file.hasMoved)
	if !isUnchanged {
		closeFiles(files)
		return nil, errRotating
	}
	return files, nil
}

func openFile(n name) (file, error) {
	handle, err := os.Open(n.path)
	if errors.Is(err, fs.ErrNotExist) {
		return file{}, errRotating
	}
	if err != nil {
		return file{}, err
	}
	info, err := handle.Stat()
	if err != nil {
		return file{}, errors.Join(err, handle.Close())
	}
	return file{name: n, handle: handle, info: info}, nil
}

// hasMoved reports whether the path now names another file, or none.
func (f file) hasMoved() bool {
	now, err := os.Stat(f.path)
	return err != nil || !os.SameFile(f.info, now)
}

// list returns PATH.N or PATH.N.gz from the oldest to the newest, and then PATH.
func list(path string) (names []name, _ error) {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		suffix, isOfLog := strings.CutPrefix(entry.Name(), filepath.Base(path))
		number, isCompressed := strings.CutSuffix(strings.TrimPrefix(suffix, "."), ".gz")
		rotations, err := strconv.Atoi(cmp.Or(number, "0"))
		if isOfLog && err == nil {
			names = append(names, name{path: path + suffix, rotations: rotations, isCompressed: isCompressed})
		}
	}
	if len(names) == 0 {
		return nil, fs.ErrNotExist
	}
	// While the engine compresses a file, both exist. The complete one has the shorter name, and so comes first.
	slices.SortStableFunc(names, func(a, b name) int { return cmp.Compare(b.rotations, a.rotations) })
	return slices.CompactFunc(names, func(a, b name) bool { return a.rotations == b.rotations }), nil
}
