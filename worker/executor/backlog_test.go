package executor

import (
	"errors"
	"net"
	"os"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"shoal/core/taskstate"
	"shoal/internal/test/tiertest"
)

// enterNewNetwork moves the test's goroutine into an empty network namespace until the test
// ends, and returns the ID of its thread. It skips the test without the privilege to do so.
func enterNewNetwork(t *testing.T) int {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runtime.LockOSThread() // a thread that cannot return ends with the test's goroutine
	host, err := os.Open("/proc/thread-self/ns/net")
	must(err)
	t.Cleanup(func() { _ = host.Close() })
	if err = unix.Unshare(unix.CLONE_NEWNET); errors.Is(err, unix.EPERM) {
		tiertest.Unavailable(t, errors.New("creating a network namespace needs root"))
	}
	must(err)
	t.Cleanup(func() {
		must(unix.Setns(int(host.Fd()), unix.CLONE_NEWNET))
		runtime.UnlockOSThread()
	})
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	must(err)
	defer unix.Close(fd)
	loopback, err := unix.NewIfreq("lo")
	must(err)
	loopback.SetUint16(unix.IFF_UP)
	must(unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback))
	return unix.Gettid()
}

// backlog sums all listeners of a network namespace, so this test needs its own.
func TestBacklogCountsWhatWaitsToBeAccepted(t *testing.T) {
	thread := enterNewNetwork(t)
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 3 {
		conn, err := net.Dial("tcp4", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	for want := 3; want >= 0; want-- {
		if n, err := backlog(thread); n != want || err != nil {
			t.Fatalf("%d wait, err %v, want %d", n, err, want)
		}
		if want > 0 {
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
		}
	}
}

func TestBacklogReadsTheSocketTables(t *testing.T) {
	if n := waiting("  sl  local_address rem_address   st tx_queue rx_queue\n   0: 00000000:1F90 00000000:0000 0A 00000080:0000000B 00:00000000\n   1: 0100007F:1F90 0100007F:0001 01 00000000:00000007 00:00000000\n   2: broken\n"); n != 11 {
		t.Errorf("%d wait, want 11: connections that are open count their bytes", n)
	}
	if _, err := backlog(os.Getpid()); err != nil {
		t.Errorf("backlog of this process: %v", err)
	}
	if _, err := backlog(1 << 30); err == nil {
		t.Error("a process that is not there has a backlog")
	}
}

func TestTaskStopsOnceItHasAccepted(t *testing.T) {
	for name, c := range map[string]struct{ accepts, stops time.Duration }{
		"soon":  {300 * time.Millisecond, settleTime + 300*time.Millisecond},
		"never": {time.Hour, settleTime + backlogTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, _ := onNetworks(t)
				task := networked("t1", taskstate.Running)
				h.x.Set(set(task), true)
				h.after(0)
				withdrawn := time.Now()
				h.x.cfg.Backlog = func(pid int) (int, error) {
					if pid != h.last("t1").PID {
						t.Errorf("asked for process %s", strconv.Itoa(pid))
					}
					if time.Since(withdrawn) < settleTime+c.accepts {
						return 2, nil
					}
					return 0, nil
				}
				task.Withdrawn = true
				h.x.Set(set(desired(task, taskstate.Shutdown)), true)
				h.after(c.stops - backlogEvery - time.Millisecond)
				h.want("t1", taskstate.Running, "")
				h.after(2*backlogEvery + 2*time.Millisecond)
				h.want("t1", taskstate.Shutdown, "")
			})
		})
	}
}
