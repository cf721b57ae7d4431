package listener

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"shoal/core/assignment"
)

// partingTime is how long a worker that is refused may take to read why.
const partingTime = time.Second

// ServeSessions calls ServeSession for each connection of a worker.
func ServeSessions(ctx context.Context, l net.Listener, h http.Handler) error {
	return Serve(ctx, l, h, func(s *http.Server) {
		s.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
			ProtocolSession: func(_ *http.Server, conn *tls.Conn, h http.Handler) { ServeSession(ctx, conn, h) },
		}
	})
}

// ServeSession presents a connection without HTTP to h as one request, whose bodies are the lines of the session.
// The caller closes it.
func ServeSession(ctx context.Context, conn net.Conn, h http.Handler) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &http.Request{
		Method: http.MethodPost, URL: &url.URL{Path: assignment.Path}, ProtoMajor: 2, Header: http.Header{},
		Body: conn, RemoteAddr: conn.RemoteAddr().String(),
	}
	if encrypted, ok := conn.(*tls.Conn); ok {
		r.TLS = new(encrypted.ConnectionState())
	}
	w := &sessionWriter{Conn: conn, header: http.Header{}}
	h.ServeHTTP(w, r.WithContext(ctx))
	if w.refused {
		// To close while something is unread would take the refusal back.
		_ = conn.SetReadDeadline(time.Now().Add(partingTime))
		_, _ = io.Copy(io.Discard, conn)
	}
}

// sessionWriter has a handler write its lines to a connection, and why it refuses to
// as a line, too.
type sessionWriter struct {
	net.Conn
	header  http.Header
	status  int
	refused bool
}

func (w *sessionWriter) Header() http.Header { return w.header }

func (w *sessionWriter) WriteHeader(status int) { w.status = status }

func (w *sessionWriter) Flush() {} // nothing is held back

func (w *sessionWriter) Write(p []byte) (int, error) {
	if w.status < http.StatusBadRequest {
		return w.Conn.Write(p)
	}
	if w.refused {
		return len(p), nil
	}
	w.refused = true
	line := assignment.Down{Refused: &assignment.Refused{Status: w.status, Text: strings.TrimSpace(string(p))}}
	return len(p), json.NewEncoder(w.Conn).Encode(line)
}
