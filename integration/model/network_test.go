package model

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"shoal/gossip"
)

// network connects the hosts in memory. Data arrives at once: virtual time stands still
// while rsync runs, so a transfer that waited for it would never end.
type network struct {
	mu        sync.Mutex
	listeners map[string]*listener // by address
	// cuts are the directions in which data is held back, and streams all that were opened in each.
	cuts    map[direction]bool
	streams map[direction][]*stream
}

// direction is a pair of host names.
type direction struct{ from, to string }

// setCut holds back the data of a direction, or delivers it late.
func (n *network) setCut(d direction, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[d] = cut
	for _, s := range n.streams[d] {
		s.update(func() { s.held = cut })
	}
}

func (n *network) open(d direction) *stream {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := newStream()
	s.update(func() { s.held = n.cuts[d] })
	n.streams[d] = append(n.streams[d], s)
	return s
}

// link implements node.Network for one run of a daemon.
type link struct {
	network *network
	up      context.Context //nolint:containedctx // ends the connections when the daemon is killed
	host    string
}

// connectTime makes operations take long enough for the next step to interrupt them.
const connectTime = 100 * time.Millisecond

func (l link) DialContext(ctx context.Context, kind, addr string) (net.Conn, error) {
	if kind == "tcp" {
		time.Sleep(connectTime) // virtual
	}
	l.network.mu.Lock()
	server := l.network.listeners[addr]
	l.network.mu.Unlock()
	refused := &net.OpError{Op: "dial", Net: kind, Err: syscall.ECONNREFUSED}
	if server == nil || l.up.Err() != nil {
		return nil, refused
	}
	there, back := l.network.open(direction{l.host, server.host}), l.network.open(direction{server.host, l.host})
	near, far := &conn{in: back, out: there}, &conn{in: there, out: back}
	select {
	case server.accepted <- far:
		context.AfterFunc(l.up, func() { near.Close() })
		context.AfterFunc(server.up, func() { far.Close() })
		return near, nil
	case <-server.open.Done():
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l link) Listen(_, addr string) (net.Listener, error) {
	server := &listener{link: l, accepted: make(chan net.Conn)}
	server.open, server.close = context.WithCancel(l.up)
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	l.network.listeners[addr] = server
	return server, nil
}

// TuneGossip isolates gossip, which would only detect a failure one second earlier.
func (link) TuneGossip(c *gossip.Config) {
	c.Transport = new(memberlist.MockNetwork).NewTransport(c.NodeID)
}

type listener struct {
	link
	accepted chan net.Conn
	open     context.Context //nolint:containedctx // ends with Close or with the link
	close    context.CancelFunc
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { l.close(); return nil }
func (l *listener) Addr() net.Addr { return loopback() }

func loopback() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// stream is one direction of a connection. Unlike with net.Pipe, a write never blocks:
// a writer that held a mutex meanwhile would stop virtual time.
type stream struct {
	changed   *sync.Cond
	data      bytes.Buffer
	closed    bool
	held      bool // by a cut, which also hides that the writer has closed it
	abandoned bool // by the reader

	deadline time.Time
	timer    *time.Timer
}

func newStream() *stream {
	s := &stream{changed: sync.NewCond(&sync.Mutex{})}
	s.timer = time.AfterFunc(0, func() { s.update(func() {}) })
	return s
}

func (s *stream) update(change func()) {
	s.changed.L.Lock()
	defer s.changed.L.Unlock()
	change()
	s.changed.Broadcast()
}

type conn struct{ in, out *stream }

func (c *conn) Read(p []byte) (int, error) {
	s := c.in
	s.changed.L.Lock()
	defer s.changed.L.Unlock()
	for {
		switch {
		case !s.deadline.IsZero() && !time.Now().Before(s.deadline):
			return 0, os.ErrDeadlineExceeded
		case s.held && !s.abandoned:
		case s.data.Len() > 0:
			return s.data.Read(p)
		case s.closed:
			return 0, io.EOF
		}
		s.changed.Wait()
	}
}

func (c *conn) Write(p []byte) (n int, err error) {
	c.out.update(func() {
		if c.out.closed {
			err = syscall.EPIPE
			return
		}
		n, err = c.out.data.Write(p)
	})
	return n, err
}

func (c *conn) Close() error {
	c.in.update(func() { c.in.closed, c.in.abandoned, c.in.data = true, true, bytes.Buffer{} })
	c.out.update(func() { c.out.closed = true })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() {
		c.in.deadline = t
		c.in.timer.Stop()
		if time.Now().Before(t) {
			c.in.timer.Reset(time.Until(t))
		}
	})
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return loopback() }
func (c *conn) RemoteAddr() net.Addr             { return loopback() }
