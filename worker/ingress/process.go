package ingress

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/host/helperproc"
	"shoal/internal/id"
	"shoal/internal/wakeup"
	"shoal/worker/ingress/proxy"
)

// maxResponse protects the daemon's memory from a faulty process.
const maxResponse = 32 << 20

var errExited = errors.New("the process exited")

// process is the daemon's connection to a proxy process.
type process struct {
	socket    string
	handle    *os.Process // nil: it is in another PID namespace
	conn      *net.UnixConn
	responses chan response
	calledAt  atomic.Pointer[time.Time] // while a response is due

	table   *proxy.Table  // that it has
	drain   time.Duration // that it was told
	last    response
	batches batches
}

func dial(socket string) (*process, error) {
	conn, err := withShortPath(socket, func(network string, addr *net.UnixAddr) (*net.UnixConn, error) {
		return net.DialUnix(network, nil, addr)
	})
	if err != nil {
		return nil, err
	}
	p := &process{socket: socket, conn: conn, responses: make(chan response, 1)}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return p, raw.Control(func(fd uintptr) {
		// Only the kernel is trusted to name the process that the daemon may kill.
		peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
		if err == nil && peer.Pid > 0 {
			p.handle, _ = os.FindProcess(int(peer.Pid)) // never fails on Linux
		}
	})
}

// start runs a new process, and connects to it.
func (s *Supervisor) start(want spec) (*process, error) {
	socket := filepath.Join(s.cfg.RunDir, id.New())
	args, err := json.Marshal(arguments{Spec: want, Socket: socket, StateDir: s.cfg.StateDir})
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(s.cfg.RunDir, 0o700); err != nil {
		return nil, err
	}
	var files []*os.File
	for _, port := range want.Ports {
		if port != 0 {
			files = append(files, s.listeners[port])
		}
	}
	cmd, err := helperproc.StartWithEnv("shoal-ingress", s.cfg.StateDir, []string{helperCommand, string(args)}, []string{}, files)
	if err != nil {
		return nil, err
	}
	exited := make(chan struct{})
	go func() { // not awaited: the process outlives the supervisor
		defer close(exited)
		_ = cmd.Wait() // ProcessState has the result
	}()
	defer time.AfterFunc(s.timeout, func() { _ = cmd.Process.Kill() }).Stop()
	for {
		p, err := dial(socket)
		if err == nil {
			return p, nil
		}
		select {
		case <-exited:
			_ = os.Remove(socket) // if it got that far
			return nil, fmt.Errorf("%w: %s", errExited, cmd.ProcessState)
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// attach takes the listeners of a process, and reads its responses from then on.
func (s *Supervisor) attach(ctx context.Context, p *process) error {
	stop := context.AfterFunc(ctx, func() { _ = p.conn.Close() })
	err := errors.Join(p.conn.SetReadDeadline(time.Now().Add(s.timeout)), s.listeners.receive(p.conn), p.conn.SetReadDeadline(time.Time{}))
	if err != nil {
		stop()
		return err
	}
	s.running.Go(func() {
		defer stop()
		p.read(s.changed)
	})
	return nil
}

// read signals changed when a request waits for a task, and when the process exits.
func (p *process) read(changed chan<- struct{}) {
	defer wakeup.Send(changed)
	defer close(p.responses)
	lines := bufio.NewScanner(p.conn)
	lines.Buffer(nil, maxResponse)
	for lines.Scan() {
		var r response
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			return
		}
		if r.Waiting {
			wakeup.Send(changed)
			continue
		}
		select {
		case p.responses <- r:
		default: // more responses than requests
			return
		}
	}
}

// call leaves out a table that the process has already.
func (p *process) call(r request, timeout time.Duration) (response, error) {
	if r.Table == p.table {
		r.Table = nil
	} else if r.Table != nil {
		p.table = r.Table
	}
	p.calledAt.Store(new(time.Now()))
	defer p.calledAt.Store(nil)
	if err := errors.Join(p.conn.SetWriteDeadline(time.Now().Add(timeout)), json.NewEncoder(p.conn).Encode(r)); err != nil {
		if errors.Is(err, unix.EPIPE) {
			err = errExited
		}
		return response{}, err
	}
	select {
	case got, ok := <-p.responses:
		if !ok {
			return got, errExited
		}
		return got, nil
	case <-time.After(timeout):
		return response{}, fmt.Errorf("no response within %s", timeout)
	}
}

func (p *process) responsive() bool {
	at := p.calledAt.Load()
	return at == nil || time.Since(*at) < slowResponse
}

// kill ignores errors, because the process has usually exited.
func (p *process) kill() {
	if p.handle != nil {
		_ = p.handle.Kill()
	}
	_ = os.Remove(p.socket)
	_ = p.conn.Close()
}
