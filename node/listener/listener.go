// Package listener accepts connections on the cluster port and the local socket.
// It completes TLS handshakes and dispatches connections by ALPN protocol.
package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
)

// What is spoken on the cluster's one port, by ALPN name.
const (
	ProtocolRaft    = "shoal-raft/1"      // managers among themselves
	ProtocolSession = assignment.Protocol // workers
	ProtocolRPC     = "h2"                // renewal, calls to the leader
	ProtocolJoin    = pki.JoinProtocol    // nodes without a certificate
	ProtocolHTTP    = "http/1.1"          // the Docker API over TCP; also without ALPN
)

// Doors accepts connections on one listener and hands each, after its TLS
// handshake, to the door of its protocol.
type Doors struct {
	listener   net.Listener
	tls        *tls.Config
	log        *slog.Logger
	byProtocol map[string]*door
	limits     *limit.Connections
	wait       sync.WaitGroup
}

// NewDoors returns Doors that accept on l once they run.
func NewDoors(l net.Listener, c *tls.Config, limits *limit.Connections, log *slog.Logger) *Doors {
	d := &Doors{listener: l, tls: withHTTP1ForClients(c), log: log, byProtocol: map[string]*door{}, limits: limits}
	for _, p := range []string{ProtocolRaft, ProtocolSession, ProtocolRPC, ProtocolJoin, ProtocolHTTP} {
		d.byProtocol[p] = &door{addr: l.Addr(), conns: make(chan net.Conn), closed: make(chan struct{})}
	}
	return d
}

// Share returns a listener for a protocol that can be closed and obtained again.
func (d *Doors) Share(protocol string) net.Listener { return share(d.byProtocol[protocol]) }

// Door returns the listener of a protocol.
func (d *Doors) Door(protocol string) net.Listener { return d.byProtocol[protocol] }

// Run accepts until ctx ends, and returns when every handshake has.
func (d *Doors) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { d.listener.Close() })
	defer stop()
	defer d.wait.Wait()
	defer d.close()
	for {
		conn, err := d.listener.Accept()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		var temporary interface{ Temporary() bool }
		if errors.As(err, &temporary) && temporary.Temporary() {
			d.log.Warn("accept", "error", err)
			if err := backoff.Pause(ctx, 50*time.Millisecond); err != nil { // out of file descriptors, say
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		if guest := d.limits.Enter(conn); guest != nil {
			d.wait.Go(func() { d.handshake(ctx, guest) })
		} else {
			conn.Close()
		}
	}
}

func (d *Doors) close() {
	d.listener.Close()
	for _, door := range d.byProtocol {
		door.close()
	}
}

func (d *Doors) handshake(ctx context.Context, raw *limit.Connection) {
	ctx, cancel := context.WithTimeout(ctx, limit.HandshakeTime)
	defer cancel()
	conn := tls.Server(raw, d.tls)
	if err := conn.HandshakeContext(ctx); err != nil {
		d.log.Debug("handshake refused", "peer", raw.RemoteAddr(), "error", err)
		d.limits.Failed(raw)
		raw.Close()
		return
	}
	protocol := DoorOf(conn.ConnectionState().NegotiatedProtocol)
	withToken := protocol == ProtocolHTTP && len(conn.ConnectionState().PeerCertificates) == 0 // see Identified
	if protocol != ProtocolJoin && !withToken {                                                // there certificates are not looked at
		peer, err := pki.PeerIdentity(conn.ConnectionState())
		if err != nil || !raw.Known(bounded(peer)) {
			conn.Close()
			return
		}
	}
	d.byProtocol[protocol].deliver(ctx, conn)
}

// door is the listener of one protocol.
type door struct {
	addr   net.Addr
	conns  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

// deliver hands conn to whoever accepts here. Behind a door that nobody tends,
// such as Raft's on a worker, it ends with the handshake's time.
func (d *door) deliver(ctx context.Context, conn net.Conn) {
	select {
	case d.conns <- conn:
	case <-d.closed:
		conn.Close()
	case <-ctx.Done():
		conn.Close()
	}
}

func (d *door) Accept() (net.Conn, error) {
	select {
	case conn := <-d.conns:
		return conn, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

func (d *door) Close() error {
	d.close()
	return nil
}

func (d *door) close() { d.once.Do(func() { close(d.closed) }) }

func (d *door) Addr() net.Addr { return d.addr }

// shared is a door's listener for a tenant that comes and goes, such as the
// manager of a node that is promoted: closing it leaves the door open.
type shared struct {
	*door
	once sync.Once
	left chan struct{}
}

func share(d *door) *shared { return &shared{door: d, left: make(chan struct{})} }

func (s *shared) Accept() (net.Conn, error) {
	select {
	case conn := <-s.conns:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	case <-s.left:
		return nil, net.ErrClosed
	}
}

func (s *shared) Close() error {
	s.once.Do(func() { close(s.left) })
	return nil
}

// DoorOf is the door that a protocol leads to.
func DoorOf(protocol string) string {
	if protocol == "" {
		return ProtocolHTTP
	}
	if strings.HasPrefix(protocol, ProtocolRaft+".") {
		return ProtocolRaft
	}
	return protocol
}

// bounded is how the accounts of limits know a peer; empty: it has none, since
// managers can do anything to each other anyhow.
func bounded(peer pki.Identity) string {
	if peer.Role == pki.RoleManager {
		return ""
	}
	return peer.String()
}
