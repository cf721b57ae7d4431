package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

const (
	// stallTime is how long restic or rsync may make no progress. It is shorter than the 5 minutes after
	// which recent versions of restic send a stuck request again, because that would count as progress.
	stallTime = 4 * time.Minute
	// stallPoll is how often its activity is read.
	stallPoll = 5 * time.Second
	// Progress is at least one of these amounts within stallTime. A restic that waits for a
	// response moves a few bytes a second, pages in some of its code, and uses about 0.1% of a CPU.
	progressBytes = 64 << 10
	progressDisk  = 16 << 20
	progressCPU   = stallTime / 50
	// clockTick is the unit of the times in /proc.
	clockTick = 10 * time.Millisecond
)

// errStalled is not ErrUnavailable, so that the operation fails at once and frees its slot.
var errStalled = apierr.Precondition("restic made no progress for %s; check the repository and the connection to it", stallTime)

// errBlocked is errStalled for rsync.
var errBlocked = apierr.Precondition("rsync was blocked for %s; check the disk or the NFS server of the volume", stallTime)

// activity is the work that a process has done. restic's own reports do not serve: most of its
// commands have none, and those of a backup count what it has read, not what it has stored.
type activity struct {
	bytes int64 // read from and written to files and sockets
	disk  int64 // bytes moved to and from disks, which include the metadata of files
	cpu   time.Duration
	// isBlocked is set while it is stopped or waits for a file system, and not for another process.
	isBlocked bool
}

// activityOf fails if the process has ended, or if the kernel has no I/O accounting.
func activityOf(pid int) (a activity, _ error) {
	counters, ioErr := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	stat, statErr := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err := errors.Join(ioErr, statErr); err != nil {
		return a, err
	}
	for line := range strings.Lines(string(counters)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		n, _ := strconv.ParseInt(value, 10, 64) // the kernel writes numbers
		switch name {
		case "rchar", "wchar":
			a.bytes += n
		case "read_bytes", "write_bytes":
			a.disk += n
		}
	}
	const utime = 11 // among the fields after the program's name; stime follows
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < utime+2 {
		return a, fmt.Errorf("process %d has no CPU times", pid)
	}
	for _, value := range fields[utime : utime+2] {
		n, _ := strconv.ParseInt(value, 10, 64)
		a.cpu += time.Duration(n) * clockTick
	}
	a.isBlocked = fields[0] == "D" || fields[0] == "T"
	return a, nil
}

// treeActivity adds the activity of the descendants of a process that has one thread.
func treeActivity(pid int) (activity, error) {
	total, err := activityOf(pid)
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid)) // not every kernel has it
	for child := range strings.FieldsSeq(string(children)) {
		childPID, _ := strconv.Atoi(child) // the kernel writes numbers
		a, _ := treeActivity(childPID)     // it may have ended
		total.bytes += a.bytes
		total.disk += a.disk
		total.cpu += a.cpu
		total.isBlocked = total.isBlocked || a.isBlocked
	}
	return total, err
}

// limitStalls sets the output of c, and has cancel called if c makes no progress. That output
// does not count, because restic keeps printing its status while it waits.
func limitStalls(c *command, stdout io.Writer, cancel context.CancelCauseFunc) {
	printed := &byteCounter{}
	c.Stdout = printed
	if stdout != nil {
		c.Stdout = io.MultiWriter(printed, stdout)
	}
	c.watch = func(ctx context.Context, pid int) {
		err := awaitStall(ctx, func() (activity, error) {
			a, err := activityOf(pid)
			a.bytes -= printed.Load()
			return a, err
		})
		if errors.Is(err, errStalled) {
			cancel(err)
		}
	}
}

// newRsync returns one end of a transfer, which ends with errBlocked if its own storage hangs. It may wait for the
// other end without a limit: that one is silent while it computes checksums, and pings reveal a lost connection.
func newRsync(ctx context.Context, args ...string) (*command, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	c, err := newCommand(ctx, volumerpc.Rsync, args...)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	c.watch = func(ctx context.Context, pid int) {
		if errors.Is(awaitStall(ctx, whileBlocked(pid)), errStalled) {
			cancel(errBlocked)
		}
	}
	return c, nil
}

var errNotBlocked = errors.New("no process is blocked")

// whileBlocked returns a reader for awaitStall with which only the time counts that a process or a descendant is blocked.
func whileBlocked(pid int) func() (activity, error) {
	return func() (activity, error) {
		a, err := treeActivity(pid)
		if err == nil && !a.isBlocked {
			return a, errNotBlocked
		}
		return a, err
	}
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// awaitStall returns errStalled once there has been no progress for stallTime, or the error of ctx.
// Activity that cannot be read counts as progress.
func awaitStall(ctx context.Context, read func() (activity, error)) error {
	var last activity
	for since := time.Now(); time.Since(since) < stallTime; {
		if err := backoff.Pause(ctx, stallPoll); err != nil {
			return err
		}
		now, err := read()
		hasTransferred := now.bytes-last.bytes >= progressBytes
		hasUsedDisk := now.disk-last.disk >= progressDisk
		hasComputed := now.cpu-last.cpu >= progressCPU
		if err != nil || hasTransferred || hasUsedDisk || hasComputed {
			last = now
			since = time.Now()
		}
	}
	return errStalled
}
