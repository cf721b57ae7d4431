package listener

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/limit"
)

// Plain hides from net/http that its connections are TLS: it drops those that
// have negotiated a protocol which it does not know.
type Plain struct{ net.Listener }

// Accept implements net.Listener.
func (p Plain) Accept() (net.Conn, error) {
	conn, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return struct{ net.Conn }{conn}, nil
}

// isClosed reports whether a server ended because it was told to.
func isClosed(err error) bool {
	return err == nil || errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed)
}

// ServeHTTP2 is Serve for HTTP/2 only.
func ServeHTTP2(ctx context.Context, l net.Listener, h http.Handler) error {
	return Serve(ctx, l, h, func(s *http.Server) {
		s.Protocols = new(http.Protocols)
		s.Protocols.SetHTTP2(true)
		// A worker that is cut off is noticed by its silence, not by pings.
		s.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: limit.Streams}
	})
}

// Serve answers on l until ctx ends, then lets requests end for a moment.
func Serve(ctx context.Context, l net.Listener, h http.Handler, configure func(*http.Server)) error {
	server := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: limit.HeaderTime,
		MaxHeaderBytes:    limit.HeaderBytes,
		IdleTimeout:       limit.IdleTime,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	if configure != nil {
		configure(server)
	}
	stopped := make(chan struct{})
	shutdown := func() {
		defer close(stopped)
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if server.Shutdown(grace) != nil {
			_ = server.Close() // connections that do not end by themselves
		}
	}
	stop := context.AfterFunc(ctx, shutdown)
	err := server.Serve(l)
	listenerClosedFirst := stop()
	if listenerClosedFirst {
		shutdown() // its connections must not outlive ctx
	}
	<-stopped
	if isClosed(err) {
		return ctx.Err()
	}
	return err
}

// ListenUnix creates a socket that only its owner and group can open.
func ListenUnix(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil { //nolint:gosec // the socket has its own mode
		return nil, fmt.Errorf("socket directory: %w", err)
	}
	// The state directory is locked, so a socket that nobody answers on is one
	// that a dead daemon left behind; one that answers belongs to another.
	if conn, err := net.Dial("unix", path); err == nil { // it never waits
		conn.Close()
		return nil, apierr.Precondition("socket %s is in use by another process: choose another one with --socket", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("remove stale socket: %w", err)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("listen on socket: %w", err)
	}
	if err := os.Chmod(path, 0o660); err != nil { //nolint:gosec // root and its group
		l.Close()
		return nil, err
	}
	return l, nil
}
