package notifier

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"

	"shoal/api/notify"
)

func TestSlackTextIsEscaped(t *testing.T) {
	m := newSlackMessage(&notify.Message{Data: notify.Data{Problems: []notify.Problem{{Cause: "<!channel> & more"}}}})
	if !strings.Contains(m.Text, "&lt;!channel&gt; &amp; more") {
		t.Errorf("got %q", m.Text)
	}
}

// serveMail serves one SMTP session. A login requires TLS and the password "sesame".
func serveMail(conn net.Conn, config *tls.Config, offerTLS bool) (message string) {
	defer conn.Close()
	session, reply := textproto.NewConn(conn), "220 ready"
	for session.PrintfLine("%s", reply) == nil {
		if reply == "220 start" {
			session, offerTLS = textproto.NewConn(tls.Server(conn, config)), false
		}
		line, err := session.ReadLine()
		switch verb, _, _ := strings.Cut(line, " "); {
		case err != nil, verb == "QUIT": // without a reply, which must not count as a failure
			return message
		case verb == "EHLO" && offerTLS:
			reply = "250-hello\r\n250 STARTTLS"
		case verb == "EHLO":
			reply = "250-hello\r\n250 AUTH PLAIN"
		case verb == "STARTTLS":
			reply = "220 start"
		case line == "AUTH PLAIN "+base64.StdEncoding.EncodeToString([]byte("\x00user\x00sesame")):
			reply = "235 accepted"
		case verb == "AUTH":
			reply = "535 wrong password"
		case verb == "DATA":
			_ = session.PrintfLine("354 continue")
			data, _ := session.ReadDotBytes()
			message, reply = string(data), "250 queued"
		default:
			reply = "250 ok"
		}
	}
	return message
}

func TestMail(t *testing.T) {
	https := httptest.NewTLSServer(nil) // for its certificate
	defer https.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(https.Certificate())
	for _, c := range []struct {
		prefix, password string
		offerTLS         bool
		roots            *x509.CertPool
		want             string
	}{
		{"smtp+plain://", "", true, nil, "<nil>"},
		{"smtp://user@", "sesame", true, trusted, "<nil>"},
		{"smtps://user@", "sesame", false, trusted, "<nil>"},
		{"smtp://user@", "another", true, trusted, "wrong password"},
		{"smtp://user@", "sesame", false, trusted, "does not support STARTTLS"},
		{"smtps://user@", "sesame", false, x509.NewCertPool(), "unknown authority"},
	} {
		address, received := listenForMail(t, https.TLS, strings.HasPrefix(c.prefix, notify.SchemeTLS), c.offerTLS)
		to := notify.Spec{Type: notify.Email, URL: c.prefix + address, Secret: c.password, From: "a@example.com", To: []string{"b@example.com"}}
		err := sender{mailRoots: c.roots}.send(t.Context(), to, &notify.Message{ID: "msg_1", Type: notify.TestMessage})
		message := <-received
		if !strings.Contains(fmt.Sprint(err), c.want) || strings.Contains(message, "<msg_1@example.com>") != (err == nil) {
			t.Errorf("%s: got %v, want %s; message: %q", c.prefix, err, c.want, message)
		}
	}
}

func listenForMail(t *testing.T, config *tls.Config, encrypted, offerTLS bool) (string, <-chan string) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	if encrypted {
		listener = tls.NewListener(listener, config)
	}
	received := make(chan string, 1)
	go func() {
		defer close(received)
		if conn, err := listener.Accept(); err == nil {
			received <- serveMail(conn, config, offerTLS)
		}
	}()
	return listener.Addr().String(), received
}
