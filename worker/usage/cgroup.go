package usage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/worker/engine"
)

// cgroup names the files that hold a container's counters.
type cgroup struct {
	cpu, memory, inactiveFile counter
	cpuUnit                   time.Duration
}

// counter is a file with one number, or the line with key in a file of "key number" lines.
type counter struct{ path, key string }

// findCgroup locates a container's cgroup through its first process. root is "/" except in tests.
func findCgroup(root string, c Container) (*cgroup, error) {
	text, err := os.ReadFile(filepath.Join(root, "proc", strconv.Itoa(c.PID), "cgroup")) //nolint:gosec // a fixed name below /proc
	if err != nil {
		return nil, err
	}
	paths := map[string]string{} // by controller; "" is the v2 hierarchy (cgroups(7))
	for line := range strings.Lines(string(text)) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 {
			for controller := range strings.SplitSeq(fields[1], ",") {
				paths[controller] = fields[2]
			}
		}
	}
	dir := func(controller string) string {
		return containerDir(filepath.Join(root, "sys/fs/cgroup", controller), paths[controller], c.ID)
	}
	if cpu, memory := dir("cpuacct"), dir("memory"); cpu != "" && memory != "" {
		return &cgroup{
			cpu: counter{path: cpu + "/cpuacct.usage"}, cpuUnit: time.Nanosecond,
			memory: counter{path: memory + "/memory.usage_in_bytes"}, inactiveFile: counter{memory + "/memory.stat", "total_inactive_file"},
		}, nil
	}
	if unified := dir(""); unified != "" {
		return &cgroup{
			cpu: counter{unified + "/cpu.stat", "usage_usec"}, cpuUnit: time.Microsecond,
			memory: counter{path: unified + "/memory.current"}, inactiveFile: counter{unified + "/memory.stat", "inactive_file"},
		}, nil
	}
	return nil, fmt.Errorf("cgroup of container %s below /sys/fs/cgroup: %w", c.ID, errdefs.ErrNotFound)
}

// containerDir returns the directory below mount of the container that path belongs to, or "".
//
// Both cgroup drivers name it after the container: ID, or docker-ID.scope. Requiring
// that rejects a PID that was reused or is from another namespace, and includes the
// child cgroups of a container that runs systemd. Leading elements are optional,
// because a host that is itself a container has only its own subtree mounted.
func containerDir(mount, path, id string) string {
	elements := strings.Split(path, "/")
	last := slices.IndexFunc(elements, func(e string) bool { return strings.Contains(e, id) })
	for first := range last + 1 {
		if slices.Contains(elements[first:last], "..") { // outside this cgroup namespace
			continue
		}
		dir := filepath.Join(mount, filepath.Join(elements[first:last+1]...))
		if _, err := os.Stat(dir); err == nil {
			return dir
		}
	}
	return ""
}

func (g *cgroup) read() (engine.Stats, error) {
	var values [3]int64
	for i, c := range [...]counter{g.cpu, g.memory, g.inactiveFile} {
		var err error
		if values[i], err = c.read(); err != nil {
			return engine.Stats{}, err
		}
	}
	return engine.Stats{CPU: time.Duration(values[0]) * g.cpuUnit, Memory: engine.WorkingSet(values[1], values[2])}, nil
}

func (c counter) read() (int64, error) {
	text, err := os.ReadFile(c.path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if key, value, ok := strings.Cut(line, " "); ok && key == c.key {
			return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		} else if c.key == "" {
			return strconv.ParseInt(strings.TrimSpace(line), 10, 64)
		}
	}
	return 0, fmt.Errorf("counter %q in %s: %w", c.key, c.path, errdefs.ErrNotFound)
}
