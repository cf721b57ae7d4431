package node

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file provides the certificate of a daemon's dashboard: the user's own,
// or a self-signed one.
//
// The node's certificate is not used. A browser's exception for it would be lost at
// every renewal, and it is unavailable outside a cluster and on a locked manager.

// reloadInterval is how soon a renewed certificate is used.
const reloadInterval = time.Minute

// dashboardTLSConfig selects a certificate.
type dashboardTLSConfig struct {
	// CertFile and KeyFile are PEM files. Without them, a self-signed certificate and its
	// key are kept in SelfSignedFile.
	CertFile, KeyFile string
	SelfSignedFile    string
	// Names are the DNS names and IP addresses of the dashboard.
	Names []string
	Log   *slog.Logger // slog.Default()
}

// dashboardTLS holds the current certificate.
type dashboardTLS struct {
	cfg dashboardTLSConfig

	mu       sync.Mutex
	current  *tls.Certificate
	loadedAt time.Time
}

// newDashboardTLS loads or creates the certificate.
func newDashboardTLS(c dashboardTLSConfig) (*dashboardTLS, error) {
	c.Log = cmp.Or(c.Log, slog.Default())
	s := &dashboardTLS{cfg: c}
	if err := s.load(); err != nil {
		return nil, fmt.Errorf("dashboard certificate: %w", err)
	}
	return s, nil
}

// TLSConfig returns the configuration of a listener.
func (s *dashboardTLS) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS13,
		NextProtos:     []string{"h2", "http/1.1"}, // WebSockets use HTTP/1.1
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.certificate(), nil },
	}
}

// KnowsName reports whether a DNS name is configured or covered by the certificate.
func (s *dashboardTLS) KnowsName(name string) bool {
	return slices.ContainsFunc(s.cfg.Names, func(known string) bool { return strings.EqualFold(known, name) }) ||
		s.cfg.CertFile != "" && s.certificate().Leaf.VerifyHostname(name) == nil
}

func (s *dashboardTLS) certificate() *tls.Certificate {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.loadedAt) >= reloadInterval {
		if err := s.load(); err != nil {
			s.cfg.Log.Warn("cannot reload the dashboard certificate; keeping the previous one", "error", err)
		}
	}
	return s.current
}

func (s *dashboardTLS) load() (err error) {
	s.loadedAt = time.Now()
	var cert tls.Certificate
	if s.cfg.CertFile != "" {
		cert, err = tls.LoadX509KeyPair(s.cfg.CertFile, s.cfg.KeyFile)
	} else {
		cert, err = selfSigned(s.cfg.SelfSignedFile, s.cfg.Names)
	}
	if err != nil {
		return err
	}
	if s.current == nil || !s.current.Leaf.Equal(cert.Leaf) {
		s.cfg.Log.Info("loaded the dashboard certificate", "sha256", fmt.Sprintf("%x", sha256.Sum256(cert.Leaf.Raw)), "expires", cert.Leaf.NotAfter)
	}
	s.current = &cert
	return nil
}
