package notifier

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"shoal/api/appspec"
	"shoal/api/notify"
	"shoal/internal/outbound"
)

// sendTimeout bounds one attempt.
const sendTimeout = 10 * time.Second

// sender delivers messages. Its errors are stored and logged, so they contain no secret.
type sender struct {
	client    *http.Client
	mailRoots *x509.CertPool // nil: those of the host
}

func (s sender) send(ctx context.Context, to notify.Spec, m *notify.Message) error {
	server, err := url.Parse(to.URL)
	if err != nil {
		return errors.New("invalid URL")
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if to.Type == notify.Email {
		err = s.sendMail(ctx, server, to, m)
	} else {
		err = s.post(ctx, to, m)
	}
	if err != nil {
		return errors.New(appspec.Mask(to.Secret).Replace(outbound.Describe(cmp.Or(ctx.Err(), err), server.Host, sendTimeout).Error()))
	}
	return nil
}

func (s sender) post(ctx context.Context, to notify.Spec, m *notify.Message) error {
	var payload any = m
	if to.Type == notify.Slack {
		payload = newSlackMessage(m)
	}
	body, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if to.Type == notify.Webhook {
		timestamp := strconv.FormatInt(time.Now().Unix(), 10)
		signature, err := notify.Sign(to.Secret, m.ID, timestamp, body)
		if err != nil {
			return err
		}
		r.Header.Set("Webhook-Id", m.ID)
		r.Header.Set("Webhook-Timestamp", timestamp)
		r.Header.Set("Webhook-Signature", signature)
	}
	response, err := s.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return outbound.StatusError(response.StatusCode)
}

func (s sender) sendMail(ctx context.Context, server *url.URL, to notify.Spec, m *notify.Message) error {
	message := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(message.From(to.From), message.To(to.To...)); err != nil {
		return err
	}
	from := message.GetFrom()[0].Address
	message.SetMessageIDWithValue(m.ID + from[strings.LastIndexByte(from, '@'):])
	message.SetGenHeader("Auto-Submitted", "auto-generated")
	message.Subject(subject(m))
	message.SetBodyString(mail.TypeTextPlain, text(m))
	smtp, err := mail.NewClient(server.Hostname(), s.mailOptions(ctx, server, to.Secret)...)
	if err != nil {
		return err
	}
	err = smtp.DialAndSendWithContext(ctx, message)
	if message.IsDelivered() { // a failed QUIT must not cause a second message
		return nil
	}
	return err
}

func (s sender) mailOptions(ctx context.Context, server *url.URL, password string) []mail.Option {
	config := &tls.Config{ServerName: server.Hostname(), RootCAs: s.mailRoots, MinVersion: tls.VersionTLS12}
	port, policy := "587", mail.TLSMandatory
	switch server.Scheme {
	case notify.SchemePlain:
		port, policy = "25", mail.NoTLS
	case notify.SchemeTLS: // dial encrypts; this policy lets the library notice that when it chooses how to log in
		port, policy = "465", mail.TLSOpportunistic
	}
	dial := func(context.Context, string, string) (net.Conn, error) {
		conn, err := outbound.Dial(ctx, "tcp", net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), port)))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() }) // the library leaves it open after a failed login
		if server.Scheme == notify.SchemeTLS {
			return tls.Client(conn, config), nil
		}
		return conn, nil
	}
	options := []mail.Option{mail.WithDialContextFunc(dial), mail.WithTLSConfig(config), mail.WithTLSPolicy(policy)}
	if user := server.User.Username(); user != "" {
		options = append(options, mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover), mail.WithUsername(user), mail.WithPassword(password))
	}
	return options
}
