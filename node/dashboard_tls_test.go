package node

import (
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func newSource(t *testing.T, c dashboardTLSConfig) *dashboardTLS {
	t.Helper()
	c.Log = slog.New(slog.DiscardHandler)
	s, err := newDashboardTLS(c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeCertificate(t *testing.T, path, name string) {
	t.Helper()
	data, err := generate([]string{name})
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, data)
}

func TestSelfSignedCertificateSuitsBrowsers(t *testing.T) {
	c := dashboardTLSConfig{SelfSignedFile: filepath.Join(t.TempDir(), "cert.pem"), Names: []string{"h1", "192.0.2.1", "::1"}}
	leaf := newSource(t, c).certificate().Leaf
	trusted := x509.NewCertPool()
	trusted.AddCert(leaf)
	for _, name := range c.Names {
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: trusted, DNSName: name}); err != nil {
			t.Errorf("verify %s: %v", name, err)
		}
	}
	if days := leaf.NotAfter.Sub(leaf.NotBefore).Hours() / 24; leaf.IsCA || days > 825 {
		t.Errorf("CA: %v, valid for %v days", leaf.IsCA, days)
	}
	if info, err := os.Stat(c.SelfSignedFile); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key file: %v, %v; want mode 0600", info, err)
	}
}

func TestSelfSignedCertificateIsReplacedOnlyWhenNeeded(t *testing.T) {
	for name, test := range map[string]struct {
		change   func(*testing.T, *dashboardTLSConfig)
		replaced bool
	}{
		"restart":     {func(*testing.T, *dashboardTLSConfig) { time.Sleep(validity / 2) }, false},
		"near expiry": {func(*testing.T, *dashboardTLSConfig) { time.Sleep(validity - renewBefore) }, true},
		"new name":    {func(_ *testing.T, c *dashboardTLSConfig) { c.Names = append(c.Names, "ui.example.com") }, true},
		"damaged":     {func(t *testing.T, c *dashboardTLSConfig) { t.Helper(); write(t, c.SelfSignedFile, []byte("x")) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := dashboardTLSConfig{SelfSignedFile: filepath.Join(t.TempDir(), "cert.pem"), Names: []string{"H1"}}
				before := newSource(t, c).certificate().Leaf
				test.change(t, &c)
				if replaced := !newSource(t, c).certificate().Leaf.Equal(before); replaced != test.replaced {
					t.Errorf("replaced = %v, want %v", replaced, test.replaced)
				}
			})
		})
	}
}

func TestOwnCertificateIsReloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "cert.pem")
		c := dashboardTLSConfig{CertFile: path, KeyFile: path, Names: []string{"H1"}}
		if _, err := newDashboardTLS(c); err == nil {
			t.Error("a missing certificate was accepted")
		}
		writeCertificate(t, path, "*.old.example")
		s := newSource(t, c)
		write(t, path, []byte("half written"))
		time.Sleep(reloadInterval)
		if !s.KnowsName("h1") || !s.KnowsName("ui.old.example") || s.KnowsName("new.example") {
			t.Errorf("after a failed reload, the names are %v", s.certificate().Leaf.DNSNames)
		}
		writeCertificate(t, path, "new.example")
		time.Sleep(reloadInterval)
		if !s.KnowsName("new.example") || s.KnowsName("ui.old.example") {
			t.Errorf("after a renewal, the names are %v", s.certificate().Leaf.DNSNames)
		}
	})
}
