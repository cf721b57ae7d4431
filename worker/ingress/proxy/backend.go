package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/limit"
)

const (
	dialTimeout = 2 * time.Second // allows for one lost SYN
	// backendIdleTime is below the 5 s of Node.js, Apache and Uvicorn. A POST fails if the task closes its connection at that moment.
	backendIdleTime        = 4 * time.Second
	maxIdlePerTask         = 1024
	maxResponseHeaderBytes = 1 << 20
)

var errWithdrawn = errors.New("the task is no longer serving")

// backend is a task with its own connections, which another task that gets its address never inherits.
type backend struct {
	id, cookie   string
	addr, source netip.Addr
	addedAt      time.Time
	lifetime     context.Context
	cancel       context.CancelFunc
	revision     atomic.Uint64
	serving      atomic.Bool               // also as a candidate
	connectedAt  atomic.Pointer[time.Time] // for the first time
	active       atomic.Int32              // requests
	ordinary     atomic.Int32              // those that are not streams; the task is stopped after them
	stalled      atomic.Int32              // those that have waited for their response for usage.StallTime
	unrouted     atomic.Bool               // its service has no routes any more

	// Guarded by pool.mu.
	ejectedUntil map[uint16]time.Time // by port
	responded    bool
	distance     assignment.Distance

	mu         sync.Mutex
	transports map[transportKey]*http.Transport
}

type transportKey struct {
	protocol ingress.Protocol
	timeout  time.Duration
	upgrade  bool // needs HTTP/1.1
}

func newBackend(task Task, source netip.Addr) *backend {
	b := &backend{
		id: task.ID, cookie: opaque(task.ID), addr: task.Addr, source: source, addedAt: time.Now(),
		ejectedUntil: map[uint16]time.Time{}, transports: map[transportKey]*http.Transport{},
	}
	b.lifetime, b.cancel = context.WithCancel(context.Background())
	return b
}

func (b *backend) ejected(port uint16, now time.Time) bool {
	until, found := b.ejectedUntil[port]
	return found && now.Before(until)
}

// latency leaves out the wait for the first connection, which the task's node holds until the task listens.
func (b *backend) latency(sentAt time.Time) time.Duration {
	if at := b.connectedAt.Load(); at != nil && at.After(sentAt) {
		sentAt = *at
	}
	return time.Since(sentAt)
}

func (b *backend) transport(key transportKey) *http.Transport {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t := b.transports[key]; t != nil {
		return t
	}
	t := &http.Transport{
		DialContext:            b.dial,
		DialTLSContext:         func(ctx context.Context, _, address string) (net.Conn, error) { return b.dialTLS(ctx, address, key) },
		DisableCompression:     true,
		MaxIdleConnsPerHost:    maxIdlePerTask,
		IdleConnTimeout:        backendIdleTime,
		ResponseHeaderTimeout:  key.timeout,
		ExpectContinueTimeout:  time.Second,
		MaxResponseHeaderBytes: maxResponseHeaderBytes,
		Protocols:              new(http.Protocols),
	}
	t.Protocols.SetHTTP1(key.protocol != ingress.H2C || key.upgrade)
	t.Protocols.SetHTTP2(key.protocol == ingress.HTTPS && !key.upgrade)
	t.Protocols.SetUnencryptedHTTP2(key.protocol == ingress.H2C && !key.upgrade)
	limitResends(t)
	b.transports[key] = t
	return t
}

func (b *backend) closeIdle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.transports {
		t.CloseIdleConnections()
	}
}

// remove closes all connections, which ends their requests.
func (b *backend) remove() {
	b.serving.Store(false)
	b.closeIdle()
	b.cancel()
}

// dialError means that the task has received nothing.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

func (b *backend) dial(_ context.Context, network, address string) (net.Conn, error) {
	conn, err := dialerFrom(b.source).DialContext(b.lifetime, network, address)
	if err != nil {
		return nil, dialError{err}
	}
	if !b.serving.Load() {
		conn.Close()
		return nil, dialError{errWithdrawn}
	}
	if b.connectedAt.Load() == nil {
		b.connectedAt.Store(new(time.Now()))
	}
	open, cancel := context.WithCancel(b.lifetime)
	context.AfterFunc(open, func() { conn.Close() })
	return &backendConn{Conn: conn, open: open, cancel: cancel}, nil
}

// dialTLS connects to the task, and sends the host of address as the server name.
func (b *backend) dialTLS(ctx context.Context, address string, key transportKey) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, dialError{err}
	}
	plain, err := b.dial(ctx, "tcp", net.JoinHostPort(b.addr.String(), port))
	if err != nil {
		return nil, err
	}
	config := &tls.Config{ServerName: name, InsecureSkipVerify: true} // tasks often have a self-signed certificate
	if !key.upgrade {
		config.NextProtos = []string{"h2", "http/1.1"}
	}
	conn := tls.Client(plain, config)
	handshake, cancel := context.WithTimeout(b.lifetime, limit.HandshakeTime)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		plain.Close()
		return nil, dialError{handshakeError{err}}
	}
	return conn, nil
}

// handshakeError means that the task accepts connections, but not with TLS for this server name.
type handshakeError struct{ error }

func (e handshakeError) Error() string { return "TLS handshake: " + e.error.Error() }

func (e handshakeError) Unwrap() error { return e.error }

// choosePortAtConnect lets connections to different tasks share a source port. Otherwise each reserves one, also in TIME_WAIT.
func choosePortAtConnect(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) })
}

type backendConn struct {
	net.Conn
	open    context.Context
	cancel  context.CancelFunc
	written atomic.Int64 // bytes
}

// Write delays its error until the reader is done. A task that refuses an upload responds and closes, and net/http
// would report the failed write instead of that response.
func (c *backendConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.written.Add(int64(n))
	if err != nil {
		_ = backoff.Pause(c.open, time.Second)
	}
	return n, err
}

func (c *backendConn) CloseWrite() error { return closeWrite(c.Conn) }

func (c *backendConn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}
