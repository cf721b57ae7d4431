package proxy

import (
	"errors"
	"net/http"
	"sync"

	"golang.org/x/net/http/httpguts"
)

// transport sends requests to one task. http.Transport passes each request through two more goroutines, so that it can
// upload while it waits for the response. A request without a body does not need that, and is sent inline: by its own goroutine.
type transport struct {
	*http.Transport
	task         *backend
	isPlainHTTP1 bool // and without upgrades

	mu    sync.Mutex
	pools map[string]*connPool // by address
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	isInline := t.isPlainHTTP1 && repeatable(req) && isValidHeader(req.Header)
	if !isInline {
		return t.Transport.RoundTrip(req)
	}
	conns := t.pool(req.URL.Host)
	for {
		conn, err := conns.acquire(req.Context())
		if err != nil {
			return nil, err
		}
		res, err := conn.roundTrip(req)
		if !errors.Is(err, errStaleConn) {
			return res, err
		}
	}
}

func (t *transport) pool(address string) *connPool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pools[address] == nil {
		t.pools[address] = &connPool{transport: t, address: address}
	}
	return t.pools[address]
}

func (t *transport) closeIdle() {
	t.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, conns := range t.pools {
		conns.closeIdle()
	}
}

// isValidHeader leaves it to http.Transport to refuse what Request.Write would alter or pass on.
func isValidHeader(h http.Header) bool {
	for name, values := range h {
		if !httpguts.ValidHeaderFieldName(name) {
			return false
		}
		for _, value := range values {
			if !httpguts.ValidHeaderFieldValue(value) {
				return false
			}
		}
	}
	return true
}
