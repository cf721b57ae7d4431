package authn

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"

	"shoal/internal/net/httperr"
)

// revocable is a response that cannot begin once valid has ended, so that the client can get the reason instead.
type revocable struct {
	http.ResponseWriter
	valid  context.Context //nolint:containedctx // it lives as long as one request
	status atomic.Int64    // 0 until the response begins
}

// begin records the first status, and reports whether the handler's response goes to the client.
func (w *revocable) begin(status int) bool {
	if w.valid.Err() == nil {
		w.status.CompareAndSwap(0, int64(status))
	}
	return w.status.Load() != 0
}

// fail ends the response to a request that was cancelled for a reason. The handler has returned.
func (w *revocable) fail(r *http.Request, reason error) {
	switch w.status.Load() {
	case http.StatusUnauthorized: // the leader knew of the revocation first
	case 0:
		status := httperr.Status(reason)
		if isWrite := r.Method != http.MethodGet && r.Method != http.MethodHead; isWrite {
			status = http.StatusGatewayTimeout
			reason = fmt.Errorf("the request was interrupted, and may or may not be applied: %w", reason)
		}
		w.Header().Del("Content-Encoding")
		httperr.WriteStatus(w.ResponseWriter, status, reason)
	default:
		panic(http.ErrAbortHandler) // the client must not take a cut stream for a complete one
	}
}

func (w *revocable) WriteHeader(status int) {
	if w.begin(status) {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *revocable) Write(p []byte) (int, error) {
	if !w.begin(http.StatusOK) {
		return len(p), nil // an error would make a reverse proxy abort the connection
	}
	return w.ResponseWriter.Write(p)
}

// Hijack closes the connection when valid ends. Cancelling the request is not
// enough, because a handler that has taken over the connection need not watch it.
func (w *revocable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if !w.begin(http.StatusSwitchingProtocols) {
		return nil, nil, w.valid.Err()
	}
	conn, buffered, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		context.AfterFunc(w.valid, func() { conn.Close() })
	}
	return conn, buffered, err
}

// Flush implements http.Flusher.
func (w *revocable) Flush() { _ = w.FlushError() } // the next write reports it

// FlushError and Unwrap are for http.ResponseController.
func (w *revocable) FlushError() error {
	if !w.begin(http.StatusOK) {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *revocable) Unwrap() http.ResponseWriter { return w.ResponseWriter }
