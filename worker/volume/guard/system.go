package guard

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/backoff"
	"shoal/internal/host/helperproc"
)

// Command is the first argument of the guard process. The second is its directory.
const Command = "lease-guard"

// fullID is the length of a container ID that can match only its own cgroup.
const fullID = 64

// System is the real Host. The program must call Main when its first argument is Command.
type System struct {
	// ProgramDir is for the copy of the program that helper processes run.
	ProgramDir string
}

// Uptime implements Host.
func (System) Uptime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // every supported kernel has this clock
	return time.Duration(now.Nano())
}

// Signal implements Host. It finds processes by their cgroup, so a container can be guarded before it
// starts. SIGKILL goes to all of them, and other signals to those that the engine started.
// A paused process dies when it is unpaused at the latest, and does not run before that.
func (System) Signal(containerID string, sig syscall.Signal) (found bool) {
	entries, _ := os.ReadDir("/proc") // the daemon confirms no lease if it cannot find running containers
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || !inContainer(entry.Name(), containerID) {
			continue
		}
		found = true
		process, _ := os.FindProcess(pid) // opens a pidfd; the second check excludes a reused ID
		if inContainer(entry.Name(), containerID) && (sig == syscall.SIGKILL || !inContainer(parentOf(entry.Name()), containerID)) {
			_ = process.Signal(sig) // it may have exited
		}
		_ = process.Release()
	}
	return found
}

func inContainer(pid, containerID string) bool {
	cgroups, _ := os.ReadFile("/proc/" + pid + "/cgroup")
	return len(containerID) == fullID && bytes.Contains(cgroups, []byte(containerID))
}

func parentOf(pid string) string {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, _ := bytes.Cut(status, []byte("\nPPid:\t"))
	parent, _, _ := bytes.Cut(rest, []byte("\n"))
	return string(parent)
}

// StartGuard implements Host. A guard holds a lock for as long as it runs.
func (s System) StartGuard(dir Dir) error {
	lock, err := os.OpenFile(filepath.Join(string(dir), "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	cmd, err := helperproc.Start("shoal-guard", s.ProgramDir, []string{Command, string(dir)}, []*os.File{lock})
	if err == nil {
		go cmd.Wait() //nolint:errcheck // not awaited: the process outlives the daemon, which replaces it if it fails
	}
	return err
}

// Main is the guard process.
func Main(dir Dir) {
	const lock = 3 // inherited from StartGuard
	ctx, exit := context.WithCancel(context.Background())
	defer exit()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	go func() {
		// "pkill shoal" must not leave containers unguarded, but a host that has stopped them must be able to shut down.
		<-signals
		for hasProcesses(dir) {
			_ = backoff.Pause(ctx, time.Second)
		}
		exit()
	}()
	for ctx.Err() == nil {
		Run(ctx, dir, System{})
		// The daemon may have added a lease and found the lock taken.
		_ = unix.Flock(lock, unix.LOCK_UN)
		table, _ := dir.Load()
		if table.Idle(System{}.Uptime()) || unix.Flock(lock, unix.LOCK_EX|unix.LOCK_NB) != nil {
			return
		}
	}
}

func hasProcesses(dir Dir) bool {
	table, _ := dir.Load()
	for _, lease := range table {
		for id := range lease.Containers {
			if (System{}).Signal(id, 0) {
				return true
			}
		}
	}
	return false
}
