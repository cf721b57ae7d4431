package probe

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// killMarked kills the processes in a container that have marker in their environment: a
// command that has timed out, and its children. The engine cannot stop a command, so one that
// hangs would otherwise leave a process behind in every period.
func killMarked(containerPID int, marker string) {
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
		if env, _ := os.ReadFile(dir + "/environ"); slices.ContainsFunc(bytes.Split(env, []byte{0}), func(v []byte) bool { return string(v) == marker }) {
			_ = process.Kill() // fails if it has exited
		}
		_ = process.Release() // cannot fail
	}
}
