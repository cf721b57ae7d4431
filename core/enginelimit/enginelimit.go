// Package enginelimit names the resource limits that a Docker Engine cannot enforce, because its kernel lacks their cgroup controller.
package enginelimit

import "github.com/docker/docker/api/types/system"

// Label is the engine label in a node's description that lists them, separated by commas.
const Label = "shoal.unsupported-limits"

// The limits.
const (
	Memory = "memory"
	CPU    = "cpu"
	PIDs   = "pids"
	Swap   = "swap"
)

// Unsupported returns the limits that an engine cannot enforce.
func Unsupported(info system.Info) (limits []string) {
	if info.CgroupDriver == "" { // it reports nothing about cgroups
		return nil
	}
	if !info.MemoryLimit {
		limits = append(limits, Memory)
	}
	if !info.CPUCfsQuota {
		limits = append(limits, CPU)
	}
	if !info.PidsLimit {
		limits = append(limits, PIDs)
	}
	if !info.SwapLimit {
		limits = append(limits, Swap)
	}
	return limits
}

// Remedy says how a host gets support for a limit.
func Remedy(limit string) string {
	switch limit {
	case Memory:
		return "add cgroup_enable=memory to the kernel command line (/boot/firmware/cmdline.txt on Raspberry Pi OS), and reboot"
	case Swap:
		return "add swapaccount=1 to the kernel command line, and reboot"
	}
	return "use a kernel with the " + limit + " cgroup controller"
}
