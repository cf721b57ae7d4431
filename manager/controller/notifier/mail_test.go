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
	"time"

	"shoal/api/notify"
	"shoal/raftstore/state"
)

// serveMail serves one SMTP session. A login requires TLS, the mechanism PLAIN and the password "sesame".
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
			reply = "250-hello\r\n250 AUTH CRAM-MD5 SCRAM-SHA-256 PLAIN"
		case verb == "STARTTLS":
			reply = "220 start"
		case line == "AUTH PLAIN "+base64.StdEncoding.EncodeToString([]byte("\x00user\x00sesame")):
			reply = "235 accepted"
		case verb == "AUTH":
			reply = "535 wrong password"
		case verb == "RCPT" && strings.Contains(line, "closed@"):
			reply = "550 no such mailbox"
		case verb == "RCPT" && strings.Contains(line, "full@"):
			reply = "452 mailbox is full"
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
		err := sender{mailRoots: c.roots}.send(t.Context(), to, &notify.Message{ID: "msg_1", Type: notify.TestMessage}, to.To).err
		message := <-received
		if !strings.Contains(fmt.Sprint(err), c.want) || strings.Contains(message, "<msg_1@example.com>") != (err == nil) {
			t.Errorf("%s: got %v, want %s; message: %q", c.prefix, err, c.want, message)
		}
	}
}

func TestRefusedRecipientsDoNotStopTheOthers(t *testing.T) {
	address, received := listenForMail(t, nil, false, false)
	to := notify.Spec{Type: notify.Email, URL: "smtp+plain://" + address, From: "Shoal <a@example.com>"}
	to.To = []string{"closed@example.com", "Ops <ops@example.com>", "full@example.com"}
	r := sender{}.send(t.Context(), to, &notify.Message{ID: "msg_1", Type: notify.TestMessage}, to.To)
	if message := <-received; !r.isDelivered || !strings.Contains(message, "test message") {
		t.Errorf("got %+v and the message %q", r, message)
	}
	if !strings.Contains(r.text(), "closed@example.com was refused: 550") || fmt.Sprint(r.deferred) != "[full@example.com]" {
		t.Errorf("got %+v", r)
	}
}

func TestDeferredRecipientGetsTheMailLater(t *testing.T) {
	address, received := listenForMail(t, nil, false, false)
	to := notify.Spec{Type: notify.Email, URL: "smtp+plain://" + address, From: "a@example.com", To: []string{"closed@example.com", "b@example.com"}}
	q := &queue{destination: &state.Destination{Spec: to}}
	message := &notify.Message{ID: "msg_1", Type: notify.TestMessage, Timestamp: time.Now()}
	q.deferMail(message, result{isDelivered: true, deferred: []string{"b@example.com"}})
	q.deferMail(&notify.Message{ID: "msg_2"}, result{isDelivered: true, deferred: []string{"b@example.com"}})
	q.deferred[1].retryAt = time.Now()
	if next := q.nextDeferred(time.Now()); next >= 0 {
		t.Errorf("mail %d is sent before the oldest one is due", next)
	}
	q.sendDeferred(t.Context(), q.nextDeferred(time.Now().Add(time.Minute)))
	if got := <-received; !strings.Contains(got, "<msg_1@example.com>") || len(q.deferred) != 1 {
		t.Errorf("got %q, and %d still wait", got, len(q.deferred))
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
