package proxy

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !condition(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for " + what)
		}
	}
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	for name, values := range r.Header {
		w.Header()["Got-"+name] = values
	}
	w.Header().Set("Got-Host", r.Host)
	fmt.Fprint(w, r.RequestURI, string(body))
}

func portOf(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }

// application serves HTTP/1.1 and h2c, and returns its port.
func application(t testing.TB, handler http.HandlerFunc) int {
	s := httptest.NewUnstartedServer(handler)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return portOf(s.Listener)
}

func task(id string) Task { return Task{ID: id, Addr: netip.MustParseAddr("127.0.0.1"), Serving: true} }

// service has one task. Its routes have no TLS unless they mention it.
func service(name string, port int, routes ...string) Service {
	s := Service{ID: name, Name: name, Tasks: []Task{task(name + ".1")}}
	for _, text := range routes {
		if !strings.Contains(text, "tls") {
			text += ",tls=off"
		}
		if !strings.Contains(text, "redirect=") && !strings.Contains(text, "respond=") {
			text += fmt.Sprint(",port=", port)
		}
		s.Routes = append(s.Routes, must(ingress.Parse(text+",response_header=Service:"+name)))
	}
	return s
}

func table(services ...Service) Table {
	return Table{Services: services, Source: netip.MustParseAddr("127.0.0.1")}
}

func start(t testing.TB, tab Table) *Proxy {
	p := New(Config{})
	p.Set(tab)
	t.Cleanup(func() { p.Shutdown(t.Context()) })
	return p
}

func listen(p *Proxy, secure bool) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	go p.Serve(l, secure)
	return l.Addr().String()
}

// call handles "[METHOD ]URL[ BODY]" from 192.0.2.1, without a listener.
func call(p *Proxy, line string, headers ...string) *httptest.ResponseRecorder {
	if !strings.Contains(line, " ") {
		line = "GET " + line
	}
	words := append(strings.Fields(line), "")
	req, w := httptest.NewRequest(words[0], words[1], strings.NewReader(words[2])), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ":")
		req.Header.Add(name, value)
	}
	p.handle(w, req)
	return w
}

// clientOf connects to addr, whatever the URL.
func clientOf(t testing.TB, addr string, http2 bool) *http.Client {
	transport := &http.Transport{
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", addr) },
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Protocols: new(http.Protocols), MaxIdleConnsPerHost: 64,
	}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetHTTP2(http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// outcome is the status and the body, or the error.
func outcome(res *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", res.StatusCode, body)
}

func keyPair(name string) (chain, key []byte) {
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, private.Public(), private))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))})
}

func bundle(name string) []byte {
	chain, key := keyPair(name)
	return append(chain, key...)
}
