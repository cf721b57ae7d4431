package node

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"shoal/api/route"
	"shoal/gossip"
	"shoal/internal/pki"
	"shoal/manager/authz"
	"shoal/node/listener"
)

// Network replaces the sockets of the host, for tests in virtual time.
type Network interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	// Listen opens the cluster port or the API socket. Every caller of that socket is root.
	Listen(network, addr string) (net.Listener, error)
	// TuneGossip sets the transport of gossip.
	TuneGossip(c *gossip.Config)
}

func (c Config) listenTCP(addr string) (net.Listener, error) {
	if c.Network != nil {
		return c.Network.Listen("tcp", addr)
	}
	return net.Listen("tcp", addr)
}

func (c Config) dialTLS(ctx context.Context, d *tls.Dialer, addr string) (net.Conn, error) {
	return pki.DialTLS(pki.WithDialer(ctx, c.Network), d, addr)
}

// sessionDialer returns nil for the session's default.
func (c Config) sessionDialer() func(context.Context, string) (net.Conn, error) {
	if c.Network == nil {
		return nil
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		return c.Network.DialContext(ctx, "tcp", addr)
	}
}

func (c Config) newGossip(config gossip.Config) (*gossip.Gossip, error) {
	if c.Network != nil {
		c.Network.TuneGossip(&config)
	}
	return gossip.New(config)
}

func (n *Node) serveTestSocket(ctx context.Context) error {
	l, err := n.cfg.Network.Listen("unix", n.cfg.Socket)
	if err != nil {
		return err
	}
	root := func(*http.Request) authz.Caller {
		return authz.Caller{Role: route.Local, Name: "root", Description: "root"}
	}
	return listener.Serve(ctx, l, authz.Authenticate(root, n.api), nil)
}
