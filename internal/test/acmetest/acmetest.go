// Package acmetest runs the ACME authority pebble in a test's process, with a DNS server of its own.
package acmetest

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Config describes an authority.
type Config struct {
	IP       string        // that the API listens on; default: 127.0.0.1
	HTTPPort uint16        // that challenges are requested from
	Lifetime time.Duration // of certificates; default: 90 days
	// Lookup returns the IPv4 addresses of a host. Pebble connects to the first, and asks no other resolver.
	Lookup func(host string) []netip.Addr
	// Resolver is HOST:PORT of a DNS server that replaces Lookup, for DNS-01.
	Resolver string
	// OnRequest is called before each request to the API. Optional.
	OnRequest func(*http.Request)
	// Wrap returns a handler that replaces the API. Optional.
	Wrap func(api http.Handler) http.Handler
}

// Authority is a running pebble.
type Authority struct {
	Directory string
	APIRoot   string // PEM; verifies Directory
	Root      []byte // PEM; verifies the certificates that it issues
}

// Start runs an authority until the test ends. Pebble's goroutine processTasks cannot be stopped.
func Start(t testing.TB, c Config) *Authority {
	t.Helper()
	must(t, os.Setenv("PEBBLE_VA_NOSLEEP", "1")) //nolint:usetesting // t.Setenv would rule out parallel tests
	log, store := slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo), db.NewMemoryStore()
	issuer := ca.New(log, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(c.Lifetime.Seconds())}})
	if c.Resolver == "" {
		c.Resolver = serveDNS(t, c.Lookup)
	}
	validator := va.New(log, int(c.HTTPPort), 0, false, c.Resolver, store)
	frontend := wfe.New(log, store, validator, issuer, []string{"pebble.test"}, false, false, 0, 0)
	api := frontend.Handler()
	if c.Wrap != nil {
		api = c.Wrap(api)
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.OnRequest != nil {
			c.OnRequest(r)
		}
		api.ServeHTTP(w, r)
	})

	ip := cmp.Or(c.IP, "127.0.0.1")
	public, key, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(ip)}, NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	must(t, err)
	server := &httptest.Server{
		Listener: listen(t, ip), Config: &http.Server{Handler: handler, ErrorLog: log, ReadHeaderTimeout: time.Minute},
		TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	apiRoot := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return &Authority{Directory: server.URL + wfe.DirectoryPath, APIRoot: string(apiRoot), Root: issuer.GetRootCert(0).PEM()}
}

func serveDNS(t testing.TB, lookup func(string) []netip.Addr) (address string) {
	t.Helper()
	handler := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		if q := query.Question[0]; q.Qtype == dns.TypeA {
			for _, addr := range lookup(strings.TrimSuffix(q.Name, ".")) {
				reply.Answer = append(reply.Answer, &dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, A: addr.AsSlice()})
			}
		}
		_ = w.WriteMsg(reply) // pebble reports a missing reply
	})
	listener, done := listen(t, "127.0.0.1"), make(chan struct{})
	go func() {
		defer close(done)
		_ = dns.ActivateAndServe(listener, nil, handler) // reports the closed listener
	}()
	t.Cleanup(func() {
		must(t, listener.Close())
		<-done
	})
	return listener.Addr().String()
}

func listen(t testing.TB, ip string) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(ip, "0"))
	must(t, err)
	return listener
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
