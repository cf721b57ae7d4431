package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// packageOf returns the package that provides a program.
func packageOf(program string) string {
	if strings.Contains(program, "xfs") {
		return volumerpc.XFSProgs
	}
	return program
}

// findTool also searches the sbin directories, which not every PATH has.
func findTool(program string) (string, error) {
	for _, name := range []string{program, "/usr/sbin/" + program, "/sbin/" + program} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", apierr.Precondition("%s is not installed on this node; install the package %s", program, packageOf(program))
}

// command is a program that ends with its context or the daemon, children included.
type command struct {
	*exec.Cmd
	ctx    context.Context
	stderr head
	// watch, if set, runs beside the process. Its context ends when the process has.
	watch func(ctx context.Context, pid int)
}

// newCommand returns a command that inherits only PATH from the daemon's environment.
func newCommand(ctx context.Context, program string, args ...string) (*command, error) {
	path, err := findTool(program)
	if err != nil {
		return nil, err
	}
	c := &command{Cmd: exec.CommandContext(ctx, path, args...), ctx: ctx}
	c.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	c.Stderr = &c.stderr
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	// On these signals rsync keeps its partial file, and restic removes its lock.
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGINT) }
	c.WaitDelay = 3 * time.Second
	return c, nil
}

// run closes the given files once the program has inherited them.
func (c *command) run(inherited ...*os.File) error {
	runtime.LockOSThread() // Pdeathsig fires when the thread that started the process ends
	defer runtime.UnlockOSThread()
	err := c.Start()
	for _, f := range inherited {
		f.Close()
	}
	if err == nil {
		// A transfer can be repeated, so the kernel should kill it before any task. It has inherited the daemon's low score.
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", c.Process.Pid), []byte("1000"), 0) // it may have exited
		err = c.wait()
	}
	switch {
	case err == nil:
		return nil
	case c.ctx.Err() != nil:
		if c.Process != nil {
			_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // usually no process is left
		}
		return context.Cause(c.ctx)
	}
	return fmt.Errorf("%s: %w: %s%s", filepath.Base(c.Path), err, strings.Join(strings.Fields(string(c.stderr)), " "), c.versionHint())
}

func (c *command) wait() error {
	if c.watch == nil {
		return c.Wait()
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	watcher.Go(func() { c.watch(ctx, c.Process.Pid) })
	return c.Wait()
}

func run(ctx context.Context, program string, args ...string) error {
	c, err := newCommand(ctx, program, args...)
	if err != nil {
		return err
	}
	return c.run()
}

type pipe struct{ r, w *os.File }

// pipes returns the two directions of rsync's protocol.
func pipes() (requests, data pipe, err error) {
	if requests.r, requests.w, err = os.Pipe(); err != nil {
		return requests, data, err
	}
	if data.r, data.w, err = os.Pipe(); err != nil {
		return requests, data, errors.Join(err, requests.r.Close(), requests.w.Close())
	}
	// Fd would make the pipe blocking. The larger buffer only saves context switches.
	if raw, err := data.w.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 1<<20) })
	}
	return requests, data, nil
}

// pump is io.Copy with a larger buffer, which the methods of os.File would bypass.
func pump(w io.Writer, r io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, make([]byte, 512<<10))
	return err
}

// head keeps the start of an output, which has the first error.
type head []byte

func (h *head) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), 1024-len(*h))]...)
	return len(p), nil
}

// lines passes each line of an output to a function, and cuts long ones.
type lines struct {
	each    func([]byte)
	pending []byte
}

func (l *lines) Write(p []byte) (int, error) {
	const maxLine = 64 << 10
	for rest := p; ; {
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 {
			l.pending = append(l.pending, rest[:min(len(rest), max(maxLine-len(l.pending), 0))]...)
			return len(p), nil
		}
		l.each(append(l.pending, rest[:end]...))
		l.pending, rest = l.pending[:0], rest[end+1:]
	}
}
