package notifier

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/textproto"
	"net/url"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"shoal/api/notify"
	"shoal/internal/net/outbound"
	"shoal/internal/text/plain"
)

// sessionTimeout allows for a slow login, and then for a server that scans the message before it responds.
const sessionTimeout = 2 * sendTimeout

func (s sender) sendMail(ctx context.Context, server *url.URL, to notify.Spec, m *notify.Message, recipients []string) result {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	failure := func(err error) result {
		return result{err: outbound.Describe(cmp.Or(ctx.Err(), err), server.Host, sessionTimeout)}
	}
	message, err := newMail(to, m)
	if err != nil {
		return failure(err)
	}
	client, err := mail.NewClient(server.Hostname(), s.mailOptions(ctx, server, to.Secret)...)
	if err != nil {
		return failure(err)
	}
	session, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return failure(err)
	}
	if err := session.Mail(envelope(to.From)); err != nil {
		return failure(err)
	}
	r, accepted := addRecipients(session, recipients)
	if accepted == 0 {
		return r
	}
	if err := writeMail(session, message); err != nil {
		failed := failure(err)
		if isPermanent(err) {
			failed.blame = blameContent
		}
		return failed
	}
	_ = session.Quit() // its failure must not cause a second message
	r.isDelivered = true
	return r
}

func newMail(to notify.Spec, m *notify.Message) (*mail.Msg, error) {
	message := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(message.From(to.From), message.To(to.To...)); err != nil {
		return nil, err
	}
	from := message.GetFrom()[0].Address
	message.SetMessageIDWithValue(m.ID + from[strings.LastIndexByte(from, '@'):])
	message.SetGenHeader("Auto-Submitted", "auto-generated")
	message.Subject(subject(m))
	message.SetBodyString(mail.TypeTextPlain, text(m, func(string) bool { return true }))
	return message, nil
}

// envelope returns an address without its name. newMail has checked it.
func envelope(address string) string {
	parsed, err := netmail.ParseAddress(address)
	if err != nil {
		return address
	}
	parsed.Name = ""
	return parsed.String()
}

// addRecipients continues after a refusal, at which the library would abandon the message.
func addRecipients(session *smtp.Client, recipients []string) (r result, accepted int) {
	var refusals []string
	for _, recipient := range recipients {
		err := session.Rcpt(envelope(recipient))
		switch {
		case err == nil:
			accepted++
			continue
		case isPermanent(err):
			r.hasRejectedRecipient = true
		default:
			r.deferred = append(r.deferred, recipient)
		}
		refusals = append(refusals, fmt.Sprintf("recipient %s was refused: %s", recipient, plain.Line(err.Error(), maxReasonBytes)))
	}
	if len(refusals) > 0 {
		r.err = errors.New(plain.Line(strings.Join(refusals, "; "), 3*maxReasonBytes))
	}
	return r, accepted
}

func writeMail(session *smtp.Client, message *mail.Msg) error {
	body, err := session.Data()
	if err != nil {
		return err
	}
	if _, err := message.WriteTo(body); err != nil {
		return err
	}
	return body.Close()
}

func isPermanent(err error) bool {
	const firstPermanentCode = 500
	reply, isReply := errors.AsType[*textproto.Error](err)
	return isReply && reply.Code >= firstPermanentCode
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
	options := []mail.Option{mail.WithDialContextFunc(dial), mail.WithTLSConfig(config), mail.WithTLSPolicy(policy), mail.WithTimeout(sessionTimeout)}
	if user := server.User.Username(); user != "" {
		// A login is always encrypted. Servers often offer challenges that their hashed passwords cannot check.
		mechanisms := mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin, mail.SMTPAuthSCRAMSHA256PLUS, mail.SMTPAuthSCRAMSHA256,
			mail.SMTPAuthSCRAMSHA1PLUS, mail.SMTPAuthSCRAMSHA1, mail.SMTPAuthNTLM, mail.SMTPAuthCramMD5)
		options = append(options, mechanisms, mail.WithUsername(user), mail.WithPassword(password))
	}
	return options
}
