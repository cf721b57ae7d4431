package harness

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/integration/lab"
	"shoal/internal/id"
	"shoal/internal/test/tiertest"
)

// Webhook receives notifications outside the lab's hosts, and rejects those without a valid signature.
type Webhook struct {
	URL, SecretFile string

	secret   string
	mu       sync.Mutex
	messages []notify.Message
}

// StartWebhook runs a receiver until the test ends.
func (s *Site) StartWebhook(t testing.TB) *Webhook {
	t.Helper()
	w := &Webhook{secret: notify.NewSecret(), SecretFile: filepath.Join(s.Dir(), "webhook-"+id.New())}
	Must(t, os.WriteFile(w.SecretFile, []byte(w.secret), 0o600))
	w.URL = s.Serve(t, w)
	return w
}

// Serve runs a handler that all hosts reach until the test ends, and returns its URL.
func (s *Site) Serve(t testing.TB, handler http.Handler) string {
	t.Helper()
	server := &httptest.Server{Listener: s.listenOnGateway(t), Config: &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// ServeTLS is Serve with HTTPS, and also returns the file of its certificate.
func (s *Site) ServeTLS(t testing.TB, handler http.Handler) (url, caFile string) {
	t.Helper()
	caFile = filepath.Join(t.TempDir(), "cert.pem")
	keyFile := caFile + ".key"
	Must(t, exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=lab",
		"-addext", "subjectAltName=IP:"+s.GatewayAddr(), "-keyout", keyFile, "-out", caFile).Run())
	certificate, err := tls.LoadX509KeyPair(caFile, keyFile)
	Must(t, err)
	server := &httptest.Server{Listener: s.listenOnGateway(t), Config: &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}}
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(func() { _ = server.Config.Close() }) // Server.Close would wait for the requests of hosts that are off
	return server.URL, caFile
}

func (s *Site) listenOnGateway(t testing.TB) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", At(s.GatewayAddr(), 0))
	Must(t, err)
	return listener
}

// Add makes the receiver the destination "webhook".
func (w *Webhook) Add(t testing.TB, via *lab.Host, flags ...string) {
	t.Helper()
	Shoal(t, via, append([]string{"notify", "add", "webhook", w.URL, "--secret-file", w.SecretFile}, flags...)...)
}

func (w *Webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var m notify.Message
	body, errRead := io.ReadAll(r.Body)
	want, errSign := notify.Sign(w.secret, r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
	if errors.Join(errRead, errSign, json.Unmarshal(body, &m)) != nil || r.Header.Get("Webhook-Signature") != want {
		out.WriteHeader(http.StatusUnauthorized)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.Type != notify.TestMessage {
		w.messages = append(w.messages, m)
	}
}

// Messages returns what has arrived, without test messages.
func (w *Webhook) Messages() []notify.Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.messages)
}

// MailServer is Debian's aiosmtpd, outside the lab's hosts.
type MailServer struct {
	URL string
	dir string
}

// StartMailServer runs a server until the test ends.
func (s *Site) StartMailServer(t testing.TB) *MailServer {
	t.Helper()
	program, err := exec.LookPath("aiosmtpd")
	if err != nil {
		tiertest.Unavailable(t, err)
	}
	free := s.listenOnGateway(t)
	Must(t, free.Close())
	address := free.Addr().String()
	m := &MailServer{URL: notify.SchemePlain + "://" + address, dir: filepath.Join(t.TempDir(), "mail")}
	server := exec.CommandContext(t.Context(), program, "--nosetuid", "--listen", address, "--class", "aiosmtpd.handlers.Mailbox", m.dir)
	server.Stderr = t.Output()
	Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the test's context kills it
	WaitFor(t, "the mail server", func() (string, bool) { return address, Outside.Accepts(address) })
	return m
}

// Add makes the server the destination "mail".
func (m *MailServer) Add(t testing.TB, via *lab.Host, flags ...string) {
	t.Helper()
	Shoal(t, via, append([]string{"notify", "add", "mail", m.URL, "--from", "shoal@example.com", "--to", "ops@example.com"}, flags...)...)
}

// Messages returns the subject and text of what has arrived, without test messages.
func (m *MailServer) Messages(t testing.TB) (messages []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(m.dir, "new", "*"))
	Must(t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		Must(t, err)
		message, err := mail.ReadMessage(bytes.NewReader(data))
		Must(t, err)
		body, err := io.ReadAll(quotedprintable.NewReader(message.Body))
		Must(t, err)
		if subject := message.Header.Get("Subject"); !strings.HasSuffix(subject, "Test message") {
			messages = append(messages, subject+"\n\n"+string(body))
		}
	}
	return messages
}
