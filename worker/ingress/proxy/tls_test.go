package proxy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

// issue returns a self-signed authority if issuer is nil.
func issue(name string, issuer *tls.Certificate, lifetime time.Duration) *tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime),
		BasicConstraintsValid: true, IsCA: issuer == nil,
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey))
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
}

func TestClientCertificates(t *testing.T) {
	authority := issue("staff", nil, time.Hour)
	other := issue("others", nil, time.Hour)
	port := application(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get(clientSubjectHeader)) })
	tab := table(service("web", port, "staff,tls_secret=pem,client_ca=ca", "staff/open,tls_secret=pem", "open,tls_secret=pem"))
	trust := func(ca *tls.Certificate) {
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw})
		tab.Credentials = map[string]assignment.Credential{"secret/pem": {Data: bundle("staff")}, "secret/ca": {Data: text}}
	}
	trust(authority)
	p := start(t, tab)
	addr := listen(p, true)
	clientWith := func(certificate *tls.Certificate) *http.Client {
		client := clientOf(t, addr, true)
		client.Transport.(*http.Transport).TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return certificate, nil
		}
		return client
	}
	get := func(client *http.Client, serverName, host, path string) string {
		req := must(http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+serverName+path, nil))
		req.Host = host
		req.Header.Set(clientSubjectHeader, "CN=forged")
		return strings.TrimSpace(outcome(client.Do(req)))
	}
	member := clientWith(issue("laptop", authority, time.Hour))
	anonymous := clientWith(&tls.Certificate{})
	equal(t, "valid", get(member, "staff", "staff", "/"), "200 CN=laptop")
	equal(t, "none", get(anonymous, "staff", "staff", "/"), "403 Forbidden")
	equal(t, "another route of the host", get(anonymous, "staff", "staff", "/open"), "200")
	equal(t, "another TLS name", get(anonymous, "open", "staff", "/"), "421 Misdirected Request")
	equal(t, "no TLS name", get(anonymous, "127.0.0.1", "staff", "/"), "403 Forbidden")
	equal(t, "another authority", get(clientWith(issue("laptop", other, time.Hour)), "staff", "staff", "/"), "403 Forbidden")
	equal(t, "expired", get(clientWith(issue("laptop", authority, -time.Minute)), "staff", "staff", "/"), "403 Forbidden")
	equal(t, "health without a TLS name", get(anonymous, "127.0.0.1", "any", ingress.HealthPath), "200 ok")

	trust(other)
	p.Set(tab)
	equal(t, "open connection after a new authority", get(member, "staff", "staff", "/"), "403 Forbidden")
	delete(tab.Credentials, "secret/ca")
	p.Set(tab)
	equal(t, "missing secret", get(member, "staff", "staff", "/"), "503 Service Unavailable")
}

func TestTaskGetsTheServerName(t *testing.T) {
	certificate := issue("task", nil, time.Hour)
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.TLS.ServerName, " ", r.Proto) }))
	app.EnableHTTP2 = true
	app.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)
	app.TLS = &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if !strings.HasSuffix(hello.ServerName, ".test") {
			return nil, errors.New("unknown name")
		}
		return certificate, nil
	}}
	app.StartTLS()
	defer app.Close()
	port := portOf(app.Listener)
	p := start(t, table(service("web", port, "*.test,protocol=https", "renamed,protocol=https,set_header=Host:inner.test", "unknown,protocol=https")))
	responses(t, p, map[string]string{
		"http://a.test:80/": "200 a.test HTTP/2.0", "http://b.test/": "200 b.test HTTP/2.0", "http://renamed/": "200 inner.test HTTP/2.0",
	})
	equal(t, "refused name", call(p, "http://unknown/").Code, 502)
	equal(t, "report", strings.HasPrefix(p.Report().Services["web"].Unreachable[uint16(port)], "TLS handshake: "), true)
}
