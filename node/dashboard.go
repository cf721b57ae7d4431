package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"shoal/dashboard"
	"shoal/dashboard/pages"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/node/listener"
)

// DashboardConfig configures the web dashboard of a daemon.
type DashboardConfig struct {
	Addr string // empty: no dashboard
	// CertFile and KeyFile replace the self-signed certificate.
	CertFile, KeyFile string
	// Hosts are extra DNS names and IP addresses that browsers use.
	Hosts     []string
	Composer  pages.Composer       // optional
	Variables pages.VariableEditor // optional
}

// serveDashboard listens in every role, so that a promoted worker needs no restart. The
// dashboard gets no identity of its own, and logins succeed only on a manager.
func (n *Node) serveDashboard(ctx context.Context) error {
	c := n.cfg.Dashboard
	if c.Addr == "" {
		return nil
	}
	log := n.log.With("component", "dashboard")
	certs, err := newDashboardTLS(dashboardTLSConfig{
		CertFile: c.CertFile, KeyFile: c.KeyFile, SelfSignedFile: n.cfg.dir().DashboardCert(), Names: n.cfg.dashboardNames(), Log: log,
	})
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.Addr)
	if err != nil {
		return fmt.Errorf("dashboard address: %w", err)
	}
	l = tls.NewListener(listener.Limited{Listener: l, Limits: limit.NewConnections(n.refusals)}, certs.TLSConfig())
	log.Info("serving the dashboard", "address", c.Addr)
	api := listener.NewPipe()
	server := dashboard.New(dashboard.Config{
		Login: dashboard.TokenLogin{Dial: api.Dial}, KnownHost: certs.KnowsName, Composer: c.Composer, Variables: c.Variables, Log: log,
	})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return listener.Serve(ctx, api, n.tokenAPI(), nil) })
	g.Go(func() error { return server.Serve(ctx, l) })
	return g.Wait()
}

// dashboardNames are the names under which browsers are expected to reach this node.
func (c Config) dashboardNames() []string {
	hostname, _ := os.Hostname() // an empty name is dropped below
	listen, _, _ := net.SplitHostPort(c.Dashboard.Addr)
	names := slices.Concat(c.Dashboard.Hosts, c.TLSNames, []string{hostname, listen, "localhost", "127.0.0.1", "::1"})
	return slices.DeleteFunc(names, func(name string) bool { return pki.CheckName(name) != nil || net.ParseIP(name).IsUnspecified() })
}
