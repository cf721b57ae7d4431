package guard

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Table has the leases of a node, by the ID of the volume's location. A guard outlives an
// upgrade of the daemon, so the encoding may only gain fields.
type Table map[string]*Lease

// Lease allows containers to run until End, which is a Host.Uptime.
type Lease struct {
	End        time.Duration        `json:"end"`
	Version    string               `json:"version"`    // see assignment.Lease
	Containers map[string]Container `json:"containers"` // by ID
}

// Container is a container of a task that has the volume.
type Container struct {
	StopSignal syscall.Signal `json:"stopSignal"`
}

// Valid reports whether the guard leaves the containers alone.
func (l *Lease) Valid(now time.Duration) bool { return now < l.End-StopAhead }

// Obsolete reports whether the lease ended so long ago that it need not be enforced any more.
func (l *Lease) Obsolete(now time.Duration) bool { return now > l.End+linger }

// Idle reports whether there is nothing to enforce.
func (t Table) Idle(now time.Duration) bool {
	for _, lease := range t {
		if !lease.Obsolete(now) {
			return false
		}
	}
	return true
}

// Dir is the directory that the daemon and the guard share.
type Dir string

// tablePath is specific to this boot, because uptimes mean nothing in another one.
func (d Dir) tablePath() string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without /proc, Host.Signal finds no container either
	return filepath.Join(string(d), "leases-"+strings.TrimSpace(string(boot)))
}

func (d Dir) marker(containerID string) string {
	return filepath.Join(string(d), "stopped-"+containerID)
}

// Load reads the table.
func (d Dir) Load() (Table, error) {
	table := Table{}
	data, err := os.ReadFile(d.tablePath())
	if err != nil {
		return table, err
	}
	return table, json.Unmarshal(data, &table)
}

// Save replaces the table in one step. It does not wait for a disk.
func (d Dir) Save(table Table) error {
	path := d.tablePath()
	data, err := json.Marshal(table)
	err = errors.Join(err, os.MkdirAll(string(d), 0o700), os.WriteFile(path+".new", data, 0o600))
	if err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// Stopped reports whether the guard has stopped a container.
func (d Dir) Stopped(containerID string) bool {
	_, err := os.Stat(d.marker(containerID))
	return err == nil
}

// Forget drops what Stopped knows about a container that was removed.
func (d Dir) Forget(containerID string) {
	_ = os.Remove(d.marker(containerID)) // most containers have none
}
