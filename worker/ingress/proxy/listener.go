package proxy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pires/go-proxyproto"
	"golang.org/x/sys/unix"
)

const (
	maxConnections          = 20_000
	maxConnectionsPerClient = 2_000 // of an IPv4 address or a /64; an office can share one
)

// clients counts connections.
type clients struct {
	maxTotal, maxEach int64
	total             atomic.Int64
	fullAt            atomic.Int64 // Unix time of the last refusal because of maxTotal

	mu        sync.Mutex
	byNetwork map[netip.Prefix]int64
}

func newClients() *clients {
	files := unix.Rlimit{Cur: unix.RLIM_INFINITY}
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &files)
	total := int64(min(maxConnections, files.Cur/3)) // the rest is for connections to tasks
	return &clients{maxTotal: total, maxEach: min(maxConnectionsPerClient, total/2), byNetwork: map[netip.Prefix]int64{}}
}

// add changes the count of a client, and returns it.
func (c *clients) add(network netip.Prefix, delta int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byNetwork[network] += delta
	if c.byNetwork[network] == 0 {
		delete(c.byNetwork, network)
	}
	return c.byNetwork[network]
}

func (c *clients) problems(now time.Time) []string {
	if now.Sub(time.Unix(c.fullAt.Load(), 0)) > time.Minute {
		return nil
	}
	return []string{fmt.Sprintf("the proxy refused connections above its limit of %d: spread clients over more ingress nodes", c.maxTotal)}
}

// listener applies the connection limits and the PROXY protocol.
type listener struct {
	net.Listener
	proxy *Proxy
}

func (l listener) Accept() (net.Conn, error) {
	clients := l.proxy.clients
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		conn := &clientConn{Conn: raw, proxy: l.proxy, remote: raw.RemoteAddr()}
		total := clients.total.Add(1)
		if total <= clients.maxTotal {
			return conn, nil
		}
		clients.fullAt.Store(time.Now().Unix())
		_ = conn.Close()
	}
}

// clientConn identifies its client at the first use, so that a slow PROXY header does not block Accept.
type clientConn struct {
	net.Conn
	proxy              *Proxy
	identified, closed sync.Once

	remote  net.Addr
	network netip.Prefix // that the connection counts for; zero for a trusted proxy
	unread  []byte       // was read together with the PROXY header
}

func (c *clientConn) identify() {
	ix := c.proxy.index.Load()
	if ix.Settings.ProxyProtocol && ix.trusts(parseAddr(c.remote.String())) {
		c.readProxyHeader()
	}
	addr := parseAddr(c.remote.String())
	if ix.trusts(addr) || !addr.IsValid() {
		return
	}
	c.network = clientNetwork(addr)
	count := c.proxy.clients.add(c.network, 1)
	if count > c.proxy.clients.maxEach {
		c.unread = nil
		c.Conn.Close()
	}
}

// readProxyHeader also accepts a connection without one, as the health checks of some load balancers are.
func (c *clientConn) readProxyHeader() {
	_ = c.SetReadDeadline(time.Now().Add(c.proxy.server.ReadHeaderTimeout))
	reader := bufio.NewReader(c.Conn)
	header, err := proxyproto.Read(reader)
	if err != nil && !errors.Is(err, proxyproto.ErrNoProxyProtocol) {
		c.Conn.Close()
		return
	}
	if err == nil && header.Command.IsProxy() && header.SourceAddr != nil {
		c.remote = header.SourceAddr
	}
	c.unread, _ = reader.Peek(reader.Buffered())
	_ = c.SetReadDeadline(time.Time{})
}

// RemoteAddr is the first method that net/http calls, before it sets deadlines.
func (c *clientConn) RemoteAddr() net.Addr {
	c.identified.Do(c.identify)
	return c.remote
}

func (c *clientConn) Read(b []byte) (int, error) {
	c.identified.Do(c.identify)
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *clientConn) CloseWrite() error { return closeWrite(c.Conn) }

func (c *clientConn) Close() error {
	err := c.Conn.Close()
	c.closed.Do(func() {
		c.identified.Do(func() {}) // waits for identify, or prevents it
		if c.network.IsValid() {
			c.proxy.clients.add(c.network, -1)
		}
		c.proxy.clients.total.Add(-1)
	})
	return err
}

func closeWrite(conn io.Writer) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// parseAddr reads an address with or without a port. If it is invalid, the result is in no subnet.
func parseAddr(text string) netip.Addr {
	withPort, err := netip.ParseAddrPort(text)
	addr := withPort.Addr()
	if err != nil {
		addr, _ = netip.ParseAddr(text)
	}
	return addr.Unmap().WithZone("")
}
