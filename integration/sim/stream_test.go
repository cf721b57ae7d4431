package sim

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/url"
	"sync/atomic"

	"shoal/core/assignment"
)

// stream is one session as the manager's handler sees it, request and response
// in one, without the cost of HTTP/2.
type stream struct {
	*conn        // the manager's end
	heard func() // the manager has heard the worker, and serves it

	served atomic.Bool // the leader has granted the session
	status int
	header http.Header
}

// session is a worker's end of a session.
type session struct{ *conn }

// session begins a session of a worker with a manager.
func (n *links) session(l *life, manager, worker string, shown tls.ConnectionState, heard func()) *session {
	near, far := n.pair(worker, manager)
	ctx, cancel := context.WithCancel(l.ctx)
	request := &stream{conn: far, heard: heard, header: http.Header{}}
	r := (&http.Request{
		Method: http.MethodPost, URL: &url.URL{Path: assignment.Path}, ProtoMajor: 2, Header: http.Header{},
		Body: request, TLS: &shown, RemoteAddr: worker + ":1",
	}).WithContext(ctx)
	go func() {
		defer cancel()
		l.rpc.ServeHTTP(request, r)
		_ = far.Close() // it cannot fail
	}()
	return &session{near}
}

// send gives the manager a line.
func (s *session) send(up assignment.Up) {
	data, err := json.Marshal(up)
	if err != nil {
		panic(err) // it holds nothing that JSON cannot
	}
	_, _ = s.give(append(data, '\n')) // the loop finds out that it has ended
}

// Read implements io.Reader for the manager.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.conn.Read(p)
	if n > 0 && s.served.Load() {
		s.heard()
	}
	return n, err
}

// Flush implements http.Flusher.
func (s *stream) Flush() {}

// Header implements http.ResponseWriter.
func (s *stream) Header() http.Header { return s.header }

// WriteHeader implements http.ResponseWriter.
func (s *stream) WriteHeader(status int) { s.status = status }

// Write implements http.ResponseWriter. The manager writes whole lines.
func (s *stream) Write(p []byte) (int, error) {
	if s.status >= http.StatusBadRequest {
		return len(p), nil // why it is refused; the worker tries on
	}
	if !s.served.Swap(true) {
		s.heard() // what it said first
	}
	return s.conn.Write(p)
}
