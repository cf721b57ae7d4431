// Package hostinfo reads the state of the Linux host that this process runs on. Elsewhere it returns zero values.
package hostinfo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// BootID identifies one boot of the host. It includes the start time of init, because a system
// container reboots without its kernel.
func BootID() string {
	kernel, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	stat, _ := os.ReadFile("/proc/1/stat") // hidepid conceals it from ordinary users
	const startTime = 19                   // field 22 of proc_pid_stat(5), counted from the one after the name
	id, fields := bytes.TrimSpace(kernel), bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= startTime {
		return string(id)
	}
	return fmt.Sprintf("%s/%s", id, fields[startTime])
}

// Memory returns the host's total memory, and how much is available without swapping, in bytes.
func Memory() (total, available int64) {
	sizes := memoryKiB()
	return sizes["MemTotal"] << 10, sizes["MemAvailable"] << 10
}

// FreeSwap returns the host's free swap space in bytes.
func FreeSwap() int64 { return memoryKiB()["SwapFree"] << 10 }

func memoryKiB() map[string]int64 {
	text, _ := os.ReadFile("/proc/meminfo") // zero means unknown
	sizes := map[string]int64{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		sizes[name], _ = strconv.ParseInt(strings.Trim(value, " kB\n"), 10, 64)
	}
	return sizes
}

// ContainersStopping reports whether systemd is shutting the host down, or is about to stop the engine.
// It also returns true if systemd does not respond.
func ContainersStopping(ctx context.Context) bool {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return false
	}
	jobs, err := exec.CommandContext(ctx, "systemctl", "list-jobs", "--no-legend", "--full").Output()
	return err != nil || stopsContainers(string(jobs))
}

// stopsContainers reads lines with the columns JOB, UNIT, TYPE and STATE.
func stopsContainers(jobs string) bool {
	for line := range strings.Lines(jobs) {
		f := strings.Fields(line)
		if len(f) >= 3 && (f[1] == "shutdown.target" && f[2] == "start" || f[1] == "docker.service" && f[2] != "reload") {
			return true
		}
	}
	return false
}
