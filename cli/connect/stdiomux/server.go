package stdiomux

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"sync"

	"shoal/internal/net/httpflush"
)

// Command is the hidden command of shoal that calls Serve. Its argument is the socket.
const Command = "__dial-stdio"

// Serve connects the streams of one Client to a socket, until the input or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer, socket string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := &http.Server{
		Protocols: protocols(), HTTP2: settings(),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { forward(w, r, socket) }),
	}
	err := server.Serve(&stdio{Reader: in, Writer: out, done: ctx.Done(), cancel: cancel})
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func forward(w http.ResponseWriter, r *http.Request, socket string) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if errors.Is(err, fs.ErrPermission) {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	closeBoth := func() {
		_ = conn.Close()
		_ = r.Body.Close()
	}
	stop := context.AfterFunc(r.Context(), closeBoth)
	defer stop()
	// Each side sees a failed copy as the end of its connection.
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(conn, r.Body)
		_ = conn.CloseWrite()
	})
	_, _ = io.Copy(httpflush.Writer{Response: w}, conn)
	closeBoth()
	sending.Wait()
}

// stdio is a listener and its only connection.
type stdio struct {
	io.Reader
	io.Writer
	done       <-chan struct{}
	cancel     func()
	isAccepted bool
}

func (s *stdio) Accept() (net.Conn, error) {
	if s.isAccepted {
		<-s.done
		return nil, net.ErrClosed
	}
	s.isAccepted = true
	return Conn{s}, nil
}

func (s *stdio) Addr() net.Addr { return Conn{}.LocalAddr() }

func (s *stdio) CloseWrite() error { return nil }

func (s *stdio) Close() error {
	s.cancel()
	return nil
}
