package volume

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAProcessWithoutProgressStalls(t *testing.T) {
	const never = 24 * time.Hour
	for name, c := range map[string]struct {
		bytesPerSecond int64
		diskPerSecond  int64
		cpuPerSecond   time.Duration
		until          time.Duration // then it only waits
		err            error
		want           time.Duration
	}{
		"no response at all":        {want: stallTime},
		"no response after an hour": {bytesPerSecond: 1 << 20, until: time.Hour, want: time.Hour + stallTime},
		"a slow transfer":           {bytesPerSecond: 1 << 10, until: never, want: never},
		"a scan of empty files":     {cpuPerSecond: 50 * time.Millisecond, until: never, want: never},
		"a scan of a slow disk":     {diskPerSecond: 200 << 10, until: never, want: never},
		"code that is paged in":     {diskPerSecond: 4 << 10, until: never, want: stallTime},
		"no I/O accounting":         {err: fs.ErrNotExist, want: never},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), never)
				defer cancel()
				began := time.Now()
				err := awaitStall(ctx, func() (activity, error) {
					all := time.Since(began) / time.Second
					busy := min(all, c.until/time.Second)
					return activity{
						bytes: int64(busy)*c.bytesPerSecond + int64(all)*20,
						disk:  int64(busy) * c.diskPerSecond,
						cpu:   busy*c.cpuPerSecond + all*2*time.Millisecond,
					}, c.err
				})
				if took := time.Since(began); took != c.want || errors.Is(err, errStalled) != (c.want != never) {
					t.Errorf("%v after %s, want it to take %s", err, took, c.want)
				}
			})
		})
	}
}

func TestActivityCountsReadsFromTheCache(t *testing.T) {
	before, err := activityOf(os.Getpid())
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("the kernel has no I/O accounting")
	}
	program, readErr := os.ReadFile("/proc/self/exe")
	after, afterErr := activityOf(os.Getpid())
	if err := errors.Join(err, readErr, afterErr); err != nil {
		t.Fatal(err)
	}
	if got := after.bytes - before.bytes; got < int64(len(program)) {
		t.Errorf("counted %d of %d bytes", got, len(program))
	}
}

func TestOnlyABlockedRsyncStalls(t *testing.T) {
	// The shell waits for a child, as rsync does for its other half.
	shell := exec.CommandContext(t.Context(), "sh", "-c", "sleep 1000 & echo $!; wait")
	out, pipeErr := shell.StdoutPipe()
	if err := errors.Join(pipeErr, shell.Start()); err != nil {
		t.Fatal(err)
	}
	var child int
	if _, err := fmt.Fscan(out, &child); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(child, syscall.SIGKILL)
		_ = shell.Wait() // its context has ended
	})
	if _, err := os.Stat(fmt.Sprintf("/proc/%d/task/%[1]d/children", child)); err != nil {
		t.Skip("the kernel does not list children")
	}
	stalls := func() (err error) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*stallTime)
			defer cancel()
			err = awaitStall(ctx, whileBlocked(shell.Process.Pid))
		})
		return err
	}
	if _, err := activityOf(child); errors.Is(err, fs.ErrNotExist) {
		t.Skip("the kernel has no I/O accounting")
	}
	// The child is also blocked for a moment while it reads its program from the disk.
	awaitState := func(state string) {
		for {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child))
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(string(stat), "(sleep) "+state) {
				return
			}
			runtime.Gosched()
		}
	}
	awaitState("S")
	if err := stalls(); errors.Is(err, errStalled) {
		t.Error("a process that waits for another has stalled")
	}
	if err := syscall.Kill(child, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	awaitState("T")
	if err := stalls(); !errors.Is(err, errStalled) {
		t.Errorf("with a stopped child: %v", err)
	}
}
