package taskstate

import (
	"time"

	"shoal/core/datapath"
)

// StoragePeriod is how often a node looks for the first data in the mounts of a task.
const StoragePeriod = 15 * time.Second

// Storage is where the main container of a task has data. It is immutable.
type Storage struct {
	// Database names the database whose port the image exposes, or is empty.
	Database string      `json:"database,omitempty"`
	Mounts   []DataMount `json:"mounts,omitempty"`
	// Unwritten is the target of a private mount that has no data yet. It may get some when the task stops, as with Redis.
	Unwritten string `json:"unwritten,omitempty"`
	// Untracked are the sources of its writable bind mounts that are on a network file system, or have files below /etc.
	Untracked []string `json:"untracked,omitempty"`
}

// DataMount is a writable mount: a tracked volume, an anonymous volume that has changed since its image
// filled it, or a file or a directory with files on the node's own disks. Either Volume or HostPath is set.
type DataMount struct {
	Target   string `json:"target"`
	Volume   string `json:"volume,omitempty"` // the engine's name for it
	HostPath string `json:"hostPath,omitempty"`
	// Private means that the program expects to have the files to itself: its image declares
	// a VOLUME at or below the target, or is a database that may keep its files there.
	Private bool `json:"private,omitempty"`
	// Unchanged means that no task is known to have written to the directory.
	Unchanged bool `json:"unchanged,omitempty"`
	// File means that HostPath is a regular file, which is tracked only as part of a directory.
	File bool `json:"file,omitempty"`
	// Boundary is the nearest symbolic link or mount point at or above HostPath.
	Boundary string `json:"boundary,omitempty"`
}

// LiesIn reports whether a copy of a host directory has the data of the mount.
func (m DataMount) LiesIn(dir string) bool {
	return datapath.Within(m.HostPath, dir) && datapath.Within(dir, m.Boundary)
}

// AnonymousData is what workers of 1.2.0 report in place of Storage. It is part of stored tasks, and has no effect.
type AnonymousData struct {
	Path   string `json:"path"`
	Mount  string `json:"mount"`
	Volume string `json:"volume"`
	Cause  string `json:"cause"`
}

// IsEmpty reports whether s, which may be nil, names no data.
func (s *Storage) IsEmpty() bool {
	return s == nil || len(s.Mounts)+len(s.Untracked) == 0 && s.Unwritten == ""
}
