package proxy

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"shoal/api/ingress"
)

const (
	clientSubjectHeader = "X-Forwarded-Client-Subject"
	// reverifyTime is how long a connection keeps the result of checking its client's certificate.
	reverifyTime = time.Minute
)

func (p *Proxy) tlsConfig() *tls.Config {
	config := &tls.Config{NextProtos: []string{"h2", "http/1.1"}, GetCertificate: p.certificate}
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		h := p.index.Load().host(serverName(hello))
		if h == nil || len(h.clientCAs) == 0 {
			return nil, nil
		}
		// Each request is checked against its own route. The authorities only help a browser to choose a certificate.
		asking := config.Clone()
		asking.ClientAuth = tls.RequestClientCert
		asking.SessionTicketsDisabled = true // a client that resumes a session without a certificate would never be asked
		if len(h.clientCAs) == 1 {
			asking.ClientCAs = h.clientCAs[0].roots
		}
		return asking, nil
	}
	return config
}

func serverName(hello *tls.ClientHelloInfo) string {
	return hostName(cmp.Or(hello.ServerName, hello.Conn.LocalAddr().String())) // clients send no name for an IP address
}

// certificate uses a wildcard's for a host that has none. With nil, the client gets the alert "unrecognized name".
func (p *Proxy) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ix := p.index.Load()
	name := serverName(hello)
	for _, candidate := range []string{name, ingress.Wildcard(name), ingress.AnyHost} {
		if h := ix.hosts[candidate]; h != nil && h.certificate != nil {
			return h.certificate, nil
		}
	}
	if hello.ServerName == "" {
		return p.anonymous()
	}
	return nil, nil
}

// selfSigned returns a certificate that reveals no routed host.
func selfSigned() (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "shoal ingress"}, DNSNames: []string{"ingress.invalid"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// clientCA is a parsed secret with the authorities of client certificates.
type clientCA struct {
	text  []byte
	roots *x509.CertPool
	err   error
}

// verifiedClient is the last successful check of a connection's certificate.
type verifiedClient struct {
	ca    *clientCA
	until time.Time
}

type verifiedClientKey struct{}

func withVerifiedClient(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, verifiedClientKey{}, new(atomic.Pointer[verifiedClient]))
}

// checkClientCertificate reports whether the client has a certificate of the route's authority, and otherwise responds.
func (x *exchange) checkClientCertificate() bool {
	conn := x.in.TLS
	switch {
	case x.route.clientCA.err != nil:
		x.refuse(http.StatusServiceUnavailable)
	case conn == nil:
		x.refuse(http.StatusForbidden)
	case x.hasValidCertificate():
		return true
	case conn.ServerName != "" && hostName(conn.ServerName) != x.host:
		x.refuse(http.StatusMisdirectedRequest) // a browser that has reused a connection opens another, on which it is asked
	default:
		x.refuse(http.StatusForbidden)
	}
	return false
}

func (x *exchange) hasValidCertificate() bool {
	ca := x.route.clientCA
	chain := x.in.TLS.PeerCertificates
	cache, hasCache := x.in.Context().Value(verifiedClientKey{}).(*atomic.Pointer[verifiedClient])
	if len(chain) == 0 || !hasCache {
		return false
	}
	if last := cache.Load(); last != nil && last.ca == ca && x.startedAt.Before(last.until) {
		return true
	}
	options := x509.VerifyOptions{Roots: ca.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return false
	}
	cache.Store(&verifiedClient{ca: ca, until: x.startedAt.Add(min(reverifyTime, time.Until(chain[0].NotAfter)))})
	return true
}

// clientSubject needs a connection whose certificate was checked.
func clientSubject(conn *tls.ConnectionState) string {
	return strings.Join(strings.FieldsFunc(conn.PeerCertificates[0].Subject.String(), unicode.IsControl), " ")
}
