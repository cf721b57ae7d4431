package remote

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"time"
)

// sshFailed is the exit code of ssh for its own errors.
const sshFailed = 255

// ExitError is the failure of ssh, or of the program that it ran.
type ExitError struct {
	code   int
	stderr string
	host   string
}

func (e *ExitError) Error() string {
	if e.code == sshFailed {
		return cmp.Or(lastLines(e.stderr), "the SSH connection to "+e.host+" was lost")
	}
	return cmp.Or(lastLines(e.stderr), fmt.Sprintf("ssh exited with code %d", e.code))
}

// IsLoginFailure reports whether ssh could not log in, or lost its connection.
func IsLoginFailure(err error) bool {
	exit, ok := errors.AsType[*ExitError](err)
	return ok && exit.code == sshFailed
}

// Process is the standard input and output of a remote program.
type Process struct {
	cmd       *exec.Cmd
	stdin     io.WriteCloser
	stdout    *os.File
	firstLine atomic.Pointer[string]
	// done is closed once err is set.
	done chan struct{}
	err  error
}

// start runs ssh apart from the terminal, so that a command can still use it after Ctrl-C.
func start(host string, args []string) (*Process, error) {
	// StdoutPipe would discard unread output when ssh exits.
	stdout, sink, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer sink.Close()
	var stderr bytes.Buffer
	p := &Process{cmd: exec.Command("ssh", args...), stdout: stdout, done: make(chan struct{})}
	p.cmd.Stdout = sink
	p.cmd.Stderr = &stderr
	p.cmd.SysProcAttr = detached()
	p.cmd.WaitDelay = 500 * time.Millisecond // a shared login can keep standard error open
	p.stdin, err = p.cmd.StdinPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		stdout.Close()
		return nil, fmt.Errorf("this command needs the OpenSSH client: %w", err)
	}
	go func() {
		defer close(p.done)
		if exit, ok := errors.AsType[*exec.ExitError](p.cmd.Wait()); ok {
			p.err = &ExitError{code: exit.ExitCode(), stderr: stderr.String(), host: host}
		}
	}()
	return p, nil
}

// Wait returns nil or an ExitError, once ssh has exited.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// HasExited reports whether Wait would return at once.
func (p *Process) HasExited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// FirstLine returns the start of what has been read.
func (p *Process) FirstLine() string { return *cmp.Or(p.firstLine.Load(), new("")) }

func (p *Process) Read(b []byte) (int, error) {
	n, err := p.stdout.Read(b)
	if n > 0 && p.firstLine.Load() == nil {
		line, _, _ := bytes.Cut(bytes.TrimSpace(b[:n]), []byte("\n"))
		p.firstLine.Store(new(string(line)))
	}
	return n, p.explain(err)
}

func (p *Process) Write(b []byte) (int, error) {
	n, err := p.stdin.Write(b)
	return n, p.explain(err)
}

// explain replaces the error of a pipe with the reason why ssh has closed it.
func (p *Process) explain(err error) error {
	if err == nil {
		return nil
	}
	select {
	case <-p.done:
		return cmp.Or(p.err, err)
	case <-time.After(10 * time.Second):
		return err
	}
}

// CloseWrite ends the program's input.
func (p *Process) CloseWrite() error { return p.stdin.Close() }

// Close kills ssh. Waiting for the remote program would add a round trip to every command.
func (p *Process) Close() error {
	_ = p.cmd.Process.Kill() // it may have exited
	p.stdin.Close()
	p.stdout.Close()
	return nil
}
