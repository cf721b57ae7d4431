// Package logstore keeps the logs of a node's removed containers by age and size, and searches them together with
// those of the containers that exist.
//
// It owns a directory of segments: zstd files that each hold up to 4 MiB of one container's log.
package logstore

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"shoal/api/tasklog"
	"shoal/internal/host/durable"
	"shoal/worker/logstore/logfile"
)

const (
	defaultRetention = 7 * 24 * time.Hour
	defaultMaxBytes  = 1 << 30

	concurrentSaves    = 2
	concurrentSearches = 2
	// trimPeriod is how soon saved logs yield to other users of a disk that fills up.
	trimPeriod = time.Minute
	stateFile  = "state.json"
	// unmarkedFile has the time of the latest loss whose marker could not be written.
	unmarkedFile = "unmarked"
)

// Container is a container of a task.
type Container struct {
	tasklog.Source // its ID is the container's
	TTY            bool
	IsExempt       bool // its log is not saved
	CreatedAt      time.Time
	FinishedAt     time.Time // zero unless it has stopped
	Files          logfile.Config
}

// Engine is the node's Docker Engine.
type Engine interface {
	// Sources lists the containers of the cluster's tasks.
	Sources(ctx context.Context) ([]tasklog.Source, error)
	// Container returns ErrNotFound unless there is such a container of a task, and it has been started.
	Container(ctx context.Context, id string) (Container, error)
	// Logs is for a log without files. It returns ErrNotImplemented for a log driver that cannot be read.
	Logs(ctx context.Context, id string, query url.Values) (io.ReadCloser, error)
}

// Config is what a Store needs.
type Config struct {
	Dir    string
	Engine Engine
	// Retention is how long a log is kept after its last line; 0: none is. By default it is a week.
	Retention *time.Duration
	// IsNewNode means that the node has not removed any container yet.
	IsNewNode bool
	// MaxBytes bounds the directory; default: 1 GiB.
	MaxBytes int64
	// Space returns the free and the total bytes of the directory's file system, or zeros if they are unknown.
	Space func() (free, total int64)
	Log   *slog.Logger
}

// storedState is the content of stateFile.
type storedState struct {
	// KeepsAfterDowngrade is always written as true. Without it, version 1.2.0 deletes the logs unless a retention is set.
	KeepsAfterDowngrade bool `json:"IsOnByDefault"`
	// IsOn says that all logs since Since were saved, or have a marker.
	IsOn  bool
	Since time.Time `json:",omitzero"`
	// Retention is the one with which the daemon last ran.
	Retention time.Duration `json:",omitempty"`
}

// Store is safe for concurrent use.
type Store struct {
	cfg       Config
	retention time.Duration
	since     time.Time // nothing is known of containers that were removed earlier
	// unmarkedUntil is the end of the losses whose markers ended with an earlier daemon.
	unmarkedUntil time.Time

	saves    *semaphore.Weighted
	searches *semaphore.Weighted
	load     func()

	mu       sync.Mutex
	segments []*segment               // immutable elements, by End
	deleted  map[string]bool          // containers whose logs must not be saved
	saving   map[string]chan struct{} // by container; closed at the end
}

// New returns a store. If it cannot use its directory, it logs that and reports the gaps.
func New(cfg Config) *Store {
	if cfg.MaxBytes == 0 {
		cfg.MaxBytes = defaultMaxBytes
	}
	s := &Store{
		cfg: cfg, deleted: map[string]bool{}, saving: map[string]chan struct{}{},
		saves: semaphore.NewWeighted(concurrentSaves), searches: semaphore.NewWeighted(concurrentSearches),
	}
	s.load = sync.OnceFunc(s.readDirectory)
	s.unmarkedUntil = s.unmarked().Time()
	if err := errors.Join(s.applySettings(), s.unmarked().Prepare()); err != nil {
		cfg.Log.Warn("cannot prepare the directory of saved logs", "dir", cfg.Dir, "error", err)
	}
	return s
}

func (s *Store) unmarked() durable.Stamp {
	return durable.Stamp(filepath.Join(s.cfg.Dir, unmarkedFile))
}

// applySettings decides whether logs are kept, and records since when.
func (s *Store) applySettings() error {
	path := filepath.Join(s.cfg.Dir, stateFile)
	before := storedState{IsOn: s.cfg.IsNewNode}
	data, readErr := os.ReadFile(path)
	if readErr == nil {
		readErr = json.Unmarshal(data, &before)
	}
	s.retention = defaultRetention
	if s.cfg.Retention != nil {
		s.retention = *s.cfg.Retention
	}
	after := before
	after.KeepsAfterDowngrade = true
	after.IsOn = s.retention > 0
	if !after.IsOn || !before.IsOn {
		after.Since = time.Now().UTC()
	}
	after.Retention = s.retention
	expiredUntil := time.Now().UTC().Add(-before.Retention)
	if isRaised := before.Retention > 0 && s.retention > before.Retention; isRaised && expiredUntil.After(after.Since) {
		after.Since = expiredUntil
	}
	s.since = after.Since
	isUnchanged := readErr == nil && before.KeepsAfterDowngrade && after.IsOn == before.IsOn && after.Retention == before.Retention
	if isUnchanged {
		return nil
	}
	data, err := json.Marshal(after)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(s.cfg.Dir, 0o700), durable.Write(path, data))
}

// readDirectory builds the index, and removes what an interrupted write has left.
func (s *Store) readDirectory() {
	files, err := os.ReadDir(s.cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.cfg.Log.Warn("cannot list saved logs", "dir", s.cfg.Dir, "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, file := range files {
		if file.Name() == stateFile || file.Name() == unmarkedFile {
			continue
		}
		path := filepath.Join(s.cfg.Dir, file.Name())
		found, err := readHeader(path)
		isOwn := err == nil && found.fileName() == file.Name()
		_, isIOError := errors.AsType[*fs.PathError](err) // which may pass
		switch {
		case s.retention > 0 && isOwn:
			s.insert(found)
		case s.retention > 0 && isIOError:
			s.cfg.Log.Warn("cannot read a saved log", "error", err)
		default:
			if err := os.Remove(path); err != nil {
				s.cfg.Log.Warn("cannot remove a saved log", "error", err)
			}
		}
	}
}

// Run removes old logs until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	s.load()
	ticker := time.NewTicker(trimPeriod)
	defer ticker.Stop()
	for {
		s.trim()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// Delete removes the saved logs of a stack, and keeps those of its remaining containers from being saved.
func (s *Store) Delete(ctx context.Context, d tasklog.Deletion) (found bool, _ error) {
	s.load()
	sources, err := s.cfg.Engine.Sources(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		deleted := map[string]bool{}
		for _, source := range sources {
			deleted[source.ID] = d.Selects(&source) || s.deleted[source.ID]
		}
		s.deleted = deleted
	}
	before := len(s.segments)
	err = errors.Join(err, s.removeIf(func(g *segment) bool { return d.Selects(&g.Source) }))
	return len(s.segments) < before, err
}
