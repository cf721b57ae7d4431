package dns

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"shoal/internal/host/dormant"
	"shoal/internal/host/helperproc"
)

// Standby describes the process that answers queries while the daemon is down.
//
// It inherits the server's sockets and receives each table through a pipe. It is
// dormant until the pipe closes, and then serves the last table; queries wait in the
// sockets while it starts. The next daemon binds the same port, which keeps NAT entries
// valid, and replaces the lease file; the process exits when that file no longer names it.
type Standby struct {
	// Args make this program call RunStandby. The lease file is appended.
	Args []string
	// Lease is a file for the process ID and the address.
	Lease string
}

const (
	// feedInterval limits how often the table is sent to the standby process.
	feedInterval = 100 * time.Millisecond
	// feedTimeout is how long the process may take to read one.
	feedTimeout = 5 * time.Second
	// respawnDelay is the wait before a failed standby process is replaced.
	respawnDelay = 5 * time.Second
)

type lease struct {
	pid  int
	addr netip.AddrPort
}

// readLease returns the zero lease if the file is missing or invalid.
func readLease(path string) (l lease) {
	text, _ := os.ReadFile(path)
	var addr string
	_, _ = fmt.Sscan(string(text), &l.pid, &addr)
	l.addr, _ = netip.ParseAddrPort(addr)
	return l
}

// keepStandby runs a standby process for k until ctx ends, and leaves it running.
func (s *Server) keepStandby(ctx context.Context, k *sockets) {
	for {
		err := s.runStandby(ctx, k)
		if ctx.Err() != nil {
			return
		}
		s.log.Warn("standby DNS process failed; restarting it", "error", err)
		select {
		case <-time.After(respawnDelay):
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) runStandby(ctx context.Context, k *sockets) error {
	// An earlier process shares the port and answers from an outdated table, so it
	// must stop even if no new one can start.
	if err := os.Remove(s.standby.Lease); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	in, out, err := os.Pipe()
	if err != nil {
		return err
	}
	defer out.Close()
	cmd, err := s.standby.start(in, k)
	in.Close()
	if err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }() // not awaited: the process outlives the server
	if err := os.WriteFile(s.standby.Lease, fmt.Appendln(nil, cmd.Process.Pid, k.at), 0o600); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	if err := s.feed(ctx, out, exited); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	return nil
}

// feed sends each new table until ctx ends, and the final one then.
func (s *Server) feed(ctx context.Context, pipe *os.File, exited <-chan error) error {
	for {
		final := ctx.Err() != nil
		if err := sendTable(pipe, s.table.Load()); err != nil || final {
			return err
		}
		select {
		case <-time.After(feedInterval):
		case <-ctx.Done():
		}
		select {
		case <-s.updated:
		case <-ctx.Done():
		case err := <-exited:
			return errors.Join(errors.New("process exited"), err)
		}
	}
}

func sendTable(pipe *os.File, t *Table) error {
	var message bytes.Buffer
	if err := gob.NewEncoder(&message).Encode(snapshotOf(t)); err != nil {
		return err
	}
	if err := pipe.SetWriteDeadline(time.Now().Add(feedTimeout)); err != nil {
		return err
	}
	_, err := pipe.Write(dormant.Frame(message.Bytes()))
	return err
}

func (sb Standby) start(pipe *os.File, k *sockets) (cmd *exec.Cmd, err error) {
	files := []*os.File{pipe}
	for _, socket := range []syscall.Conn{k.udp, k.tcp.(*net.TCPListener)} {
		file, err := helperproc.Duplicate(socket)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		files = append(files, file)
	}
	args := append(slices.Clone(sb.Args), sb.Lease)
	return helperproc.StartWithEnv("shoal-dns", filepath.Dir(sb.Lease), args, append(os.Environ(), dormant.Env), files)
}

func control(raw syscall.RawConn, f func(fd int) error) (err error) {
	controlErr := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(controlErr, err)
}
