package pki

import (
	"context"
	"crypto/tls"
	"net"
)

// Dialer opens connections. net.Dialer is one.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

type dialerKey struct{}

// WithDialer makes joins, renewals and DialTLS connect through d. d may be nil.
func WithDialer(ctx context.Context, d Dialer) context.Context {
	return context.WithValue(ctx, dialerKey{}, d)
}

// DialTLS connects to addr with d, or with its configuration over the dialer of ctx.
func DialTLS(ctx context.Context, d *tls.Dialer, addr string) (net.Conn, error) {
	via, ok := ctx.Value(dialerKey{}).(Dialer)
	if !ok {
		return d.DialContext(ctx, "tcp", addr)
	}
	plain, err := via.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, d.Config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // the handshake's error is the cause
		return nil, err
	}
	return conn, nil
}
