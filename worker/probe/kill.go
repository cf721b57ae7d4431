package probe

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"
)

// overdueTime is how long after its timeout a command is still looked for.
const overdueTime = 5 * time.Minute

// Overdue is the commands of one container that have timed out. A busy engine may start a
// command only after its timeout, so later checks look for it again. The zero value is ready for use.
type Overdue struct {
	mu    sync.Mutex
	since map[string]time.Time // by marker
}

func (o *Overdue) add(marker string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since == nil {
		o.since = map[string]time.Time{}
	}
	o.since[marker] = time.Now()
}

func (o *Overdue) kill(containerPID int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.since) == 0 {
		return
	}
	killMarked(containerPID, func(variable []byte) bool { return !o.since[string(variable)].IsZero() })
	maps.DeleteFunc(o.since, func(_ string, at time.Time) bool { return time.Since(at) > overdueTime })
}

// killMarked kills the processes in a container that have a marker in their environment: a
// command that has timed out, and its children. The engine cannot stop a command, so one that
// hangs would otherwise leave a process behind in every period.
func killMarked(containerPID int, isMarker func(variable []byte) bool) {
	container, err := os.Readlink("/proc/" + strconv.Itoa(containerPID) + "/ns/mnt")
	if err != nil {
		return // the container has exited
	}
	entries, _ := os.ReadDir("/proc") // the entries before an error are still valid
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		dir := filepath.Join("/proc", entry.Name())
		if namespace, _ := os.Readlink(dir + "/ns/mnt"); namespace != container {
			continue
		}
		process, err := os.FindProcess(pid) // a pidfd, so the ID cannot be reused after the check below
		if err != nil {
			continue
		}
		if env, _ := os.ReadFile(dir + "/environ"); slices.ContainsFunc(bytes.Split(env, []byte{0}), isMarker) {
			_ = process.Kill() // fails if it has exited
		}
		_ = process.Release() // cannot fail
	}
}
