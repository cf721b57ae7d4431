package harness

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"shoal/integration/lab"
)

// CPUTime returns what a process has used. It is more precise than the clock ticks in /proc/PID/stat.
func CPUTime(pid int) (time.Duration, error) {
	const schedulerClock = 2 // CPUCLOCK_SCHED, as in clock_getcpuclockid(3)
	var used unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &used)
	return time.Duration(used.Nano()), err
}

// MachineCPUTime returns a clock that advances while any core is busy, with the kernel's own work.
// It subtracts the idle time, which the kernel measures, because it only samples the busy time.
func MachineCPUTime(t testing.TB) time.Duration {
	t.Helper()
	stat, err := procFS(t).Stat()
	Must(t, err)
	var uptime unix.Timespec
	Must(t, unix.ClockGettime(unix.CLOCK_MONOTONIC, &uptime))
	idle := stat.CPUTotal.Idle + stat.CPUTotal.Iowait
	return time.Duration(uptime.Nano())*time.Duration(runtime.NumCPU()) - time.Duration(idle*float64(time.Second))
}

// MachineAnonymous returns the anonymous memory of all processes, in MiB.
func MachineAnonymous(t testing.TB) float64 {
	t.Helper()
	info, err := procFS(t).Meminfo()
	Must(t, err)
	return float64(*info.AnonPages) / 1024
}

// HostCPUTime returns what the running processes of a host have used, with their children that have exited.
func HostCPUTime(t testing.TB, h *lab.Host) (used time.Duration) {
	t.Helper()
	const tick = 10 * time.Millisecond // USER_HZ
	for _, process := range hostProcesses(t, h) {
		own, ownErr := CPUTime(process.PID)
		stat, statErr := process.Stat()
		if ownErr == nil && statErr == nil { // otherwise it has just exited
			used += own + time.Duration(stat.CUTime+stat.CSTime)*tick
		}
	}
	return used
}

// hostProcesses leaves out the containers' own processes, which are in other PID namespaces.
func hostProcesses(t testing.TB, h *lab.Host) (found []procfs.Proc) {
	t.Helper()
	pidNamespace := func(p procfs.Proc) uint32 {
		namespaces, _ := p.Namespaces() // it may have exited
		return namespaces["pid"].Inode
	}
	engine, err := procfs.NewProc(h.Engine().PID())
	Must(t, err)
	all, err := procfs.AllProcs()
	Must(t, err)
	host := pidNamespace(engine)
	for _, process := range all {
		if pidNamespace(process) == host {
			found = append(found, process)
		}
	}
	return found
}

// HostPackets returns how many packets a host has sent to and received from the lab's network.
func HostPackets(t testing.TB, h *lab.Host) (packets uint64) {
	t.Helper()
	engine, err := procfs.NewProc(h.Engine().PID())
	Must(t, err)
	links, err := engine.NetDev()
	Must(t, err)
	for name, link := range links {
		if strings.HasPrefix(name, "eth") {
			packets += link.RxPackets + link.TxPackets
		}
	}
	return packets
}

func procFS(t testing.TB) procfs.FS {
	t.Helper()
	fs, err := procfs.NewDefaultFS()
	Must(t, err)
	return fs
}
