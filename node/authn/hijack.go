package authn

import (
	"bufio"
	"context"
	"net"
	"net/http"
)

// revocable closes a hijacked connection when valid ends. Cancelling the request is
// not enough, because a handler that has taken over the connection need not watch it.
type revocable struct {
	http.ResponseWriter
	valid context.Context //nolint:containedctx // it lives as long as one request
}

// Hijack implements http.Hijacker.
func (w revocable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		context.AfterFunc(w.valid, func() { conn.Close() })
	}
	return conn, buffered, err
}

// Flush implements http.Flusher.
func (w revocable) Flush() { _ = w.FlushError() } // the next write reports it

// FlushError and Unwrap are for http.ResponseController.
func (w revocable) FlushError() error { return http.NewResponseController(w.ResponseWriter).Flush() }

func (w revocable) Unwrap() http.ResponseWriter { return w.ResponseWriter }
