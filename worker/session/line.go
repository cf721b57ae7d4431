package session

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"shoal/core/assignment"
)

// dial opens the connection that carries the lines of one session.
func (c *connection) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeouts.dial)
	defer cancel()
	began := time.Now()
	conn, err := c.s.cfg.Dial(ctx, addr)
	if err == nil && c.s.cfg.TLS != nil {
		c.dialTime = time.Since(began)
	}
	return conn, err
}

// encrypt completes the TLS handshake on raw, which the caller closes.
func (c *connection) encrypt(ctx context.Context, raw net.Conn) (net.Conn, error) {
	if c.s.cfg.TLS == nil {
		return raw, nil
	}
	config, err := c.s.cfg.TLS()
	if err != nil {
		return nil, fmt.Errorf("TLS settings: %w", err)
	}
	conn := tls.Client(raw, config)
	ctx, cancel := context.WithTimeout(ctx, c.timeouts.handshake)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	if protocol := conn.ConnectionState().NegotiatedProtocol; protocol != assignment.Protocol {
		return nil, fmt.Errorf("the peer negotiated the protocol %q instead of %s", protocol, assignment.Protocol)
	}
	return conn, nil
}
