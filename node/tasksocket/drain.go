package tasksocket

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/wakeup"
	"shoal/node/listener"
)

// drainTimeout is how long accepted connections may delay a shutdown. Streams use all of it.
const drainTimeout = 2 * time.Second

// accept serves a socket from when the API is ready until ctx ends. Before and after,
// connections stay in the kernel's queue, where they survive this process.
func (s *Server) accept(ctx context.Context, socket *os.File, handler http.Handler) error {
	s.cfg.AwaitReady(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	l, err := net.FileListener(socket)
	if err != nil {
		return err
	}
	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	draining := &drainingListener{UnixListener: l.(*net.UnixListener), ctx: ctx, drained: cancel, closed: make(chan struct{}, 1)}
	serve := func(w http.ResponseWriter, r *http.Request) {
		if ctx.Err() != nil {
			w.Header().Set("Connection", "close") // the client's next request is queued
		}
		handler.ServeHTTP(w, r)
	}
	return listener.Serve(requests, draining, http.HandlerFunc(serve), func(server *http.Server) {
		s.cfg.Configure(server)
		server.ConnState = draining.track
	})
}

// drainingListener delays the shutdown of its server until the accepted connections
// have closed. http.Server.Shutdown would drop the requests that it has not read yet.
type drainingListener struct {
	*net.UnixListener
	ctx     context.Context // ends before the listener is closed
	drained func()
	open    atomic.Int64
	closed  chan struct{} // signals that open has decreased
}

// Accept implements net.Listener.
func (l *drainingListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			if l.ctx.Err() != nil {
				l.drain()
			}
			return nil, err
		}
		if !abandoned(conn) {
			return conn, nil
		}
		_ = conn.Close() // nothing was written
	}
}

func (l *drainingListener) track(_ net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		l.open.Add(1)
	case http.StateClosed, http.StateHijacked:
		l.open.Add(-1)
		wakeup.Send(l.closed)
	default:
	}
}

func (l *drainingListener) drain() {
	defer l.drained()
	timeout := time.After(drainTimeout)
	for l.open.Load() > 0 {
		select {
		case <-l.closed:
		case <-timeout:
			return
		}
	}
}

// abandoned reports whether the client has closed both directions. A write that
// timed out in the queue must not be applied long afterwards.
func abandoned(conn *net.UnixConn) (gone bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd)}}
		_, err := unix.Poll(fds, 0)
		gone = err == nil && fds[0].Revents&unix.POLLHUP != 0
	})
	return err == nil && gone
}
