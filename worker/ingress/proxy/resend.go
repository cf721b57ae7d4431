package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
)

var errDropped = errors.New("the task closed the connection without a response")

// sendCounter counts how often a request was written to a task without a response. That includes the resends of
// http.Transport, which by itself repeats a request on one idle connection after another.
type sendCounter struct {
	count int

	conn          *backendConn // of the current send, or nil
	writtenBefore int64        // to conn
}

type sendCounterKey struct{}

// watch returns a copy of the request that reports its connections to s.
func (s *sendCounter) watch(req *http.Request) *http.Request {
	ctx := context.WithValue(req.Context(), sendCounterKey{}, s)
	return req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: s.begin}))
}

func (s *sendCounter) begin(info httptrace.GotConnInfo) {
	conn := info.Conn
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	s.conn = conn.(*backendConn)
	s.writtenBefore = s.conn.written.Load()
}

// fail ends the current send, and reports whether it counts. It does not if the connection was closed before the write.
func (s *sendCounter) fail() bool {
	wasWritten := s.conn != nil && s.conn.written.Load() > s.writtenBefore
	s.conn = nil
	if wasWritten {
		s.count++
	}
	return wasWritten
}

func (s *sendCounter) remaining() int { return maxSends - s.count }

// limitResends uses the Proxy function, because the transport calls it before each send and stops at its error.
func limitResends(t *http.Transport) {
	t.Proxy = func(req *http.Request) (*url.URL, error) {
		sends := req.Context().Value(sendCounterKey{}).(*sendCounter)
		if isResend := sends.fail(); !isResend {
			return nil, nil
		}
		t.CloseIdleConnections() // if the task has died, they would fail as well, whereas a failed dial costs no send
		// The last send is for another task. The transport would also repeat a POST with an Idempotency-Key,
		// which the application may ignore.
		if sends.remaining() <= 1 || !repeatable(req) {
			return nil, errDropped
		}
		return nil, nil
	}
}
