package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/internal/text/lazyregexp"
)

// Path is the route of the destinations.
const Path = "/shoal/v1/destinations"

// Type is the format that a destination receives.
type Type string

// The types.
const (
	Webhook Type = "webhook"
	Slack   Type = "slack"
	Email   Type = "email"
	Teams   Type = "teams"
)

// The URL schemes of mail servers.
const (
	SchemeStartTLS = "smtp"
	SchemeTLS      = "smtps"
	SchemePlain    = "smtp+plain"
)

const (
	// DefaultDelay lets one message cover the loss of a host and the failover that follows.
	DefaultDelay = time.Minute

	secretPrefix  = "whsec_"
	maxRecipients = 20
	maxText       = 2048
)

// Spec describes a destination. The API never returns URL and Secret.
type Spec struct {
	Name string
	Type Type
	URL  string
	// Secret is the signing secret of a webhook, or the password of the user in a mail server's URL.
	Secret string   `json:",omitempty"`
	From   string   `json:",omitempty"`
	To     []string `json:",omitempty"`
	// Delay is how long changes are collected for one message; 0: DefaultDelay.
	Delay time.Duration `json:",omitempty"`
}

// Destination is a Spec without its secrets, and the state of its deliveries.
type Destination struct {
	Name string
	Type Type
	// Server is the scheme and host of the URL.
	Server    string
	To        []string `json:",omitempty"`
	Delay     time.Duration
	CreatedAt time.Time
	SentAt    time.Time `json:",omitzero"`
	// Error is why the last attempt failed.
	Error string `json:",omitempty"`
	// Problems are those that have not ended.
	Problems []Problem `json:",omitempty"`
}

// NewSecret returns a random signing secret.
func NewSecret() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // it never fails
	return secretPrefix + base64.StdEncoding.EncodeToString(key)
}

// Sign returns the webhook-signature header for the webhook-id and webhook-timestamp headers and a body.
func Sign(secret, messageID, timestamp string, body []byte) (string, error) {
	key, err := signingKey(secret)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s.%s.%s", messageID, timestamp, body))
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)), nil
}

func signingKey(secret string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, secretPrefix))
	if err != nil || len(key) < 24 || len(key) > 64 {
		return nil, errors.New(`invalid secret: use 24 to 64 bytes in base64, as from "echo whsec_$(openssl rand -base64 32)"`)
	}
	return key, nil
}

var destinationName = lazyregexp.New(`^[a-zA-Z0-9][\w.-]{0,63}$`)

// Validate checks the spec. Its errors do not quote the name or the URL, which a user may have swapped.
func (s Spec) Validate() error {
	u, err := url.Parse(s.URL)
	switch {
	case !destinationName.MatchString(s.Name):
		return errors.New("invalid name: use 1 to 64 letters, digits, '_', '.' or '-', starting with a letter or digit")
	case s.Delay != 0 && (s.Delay < time.Second || s.Delay > time.Hour):
		return fmt.Errorf("invalid delay %s: use 1s to 1h", s.Delay)
	case len(s.URL) > maxText || len(s.Secret) > maxText:
		return fmt.Errorf("invalid URL or secret: use at most %d bytes", maxText)
	case err != nil || u.Hostname() == "":
		return errors.New("invalid URL: use https://HOST/PATH, or smtp://[USER@]HOST[:PORT] for e-mail")
	case s.Type == Email:
		return cmp.Or(s.validateMailServer(u), s.validateAddresses())
	case s.Type != Webhook && s.Type != Slack && s.Type != Teams:
		return fmt.Errorf("invalid type %.40q: use webhook, slack, teams or email", s.Type)
	case u.Scheme != "http" && u.Scheme != "https":
		return fmt.Errorf("invalid URL for type %s: use https:// or http://", s.Type)
	case s.From != "" || len(s.To) > 0:
		return errors.New(`"from" and "to" apply only to e-mail: omit them, or use an smtp:// URL`)
	case s.Type != Webhook && s.Secret != "":
		return fmt.Errorf("messages of type %s are not signed: omit the secret", s.Type)
	case s.Type == Webhook:
		_, err = signingKey(s.Secret)
	}
	return err
}

func (s Spec) validateMailServer(u *url.URL) error {
	_, hasPassword := u.User.Password()
	switch {
	case !slices.Contains([]string{SchemeStartTLS, SchemeTLS, SchemePlain}, u.Scheme):
		return errors.New("invalid URL for type email: use smtp:// for STARTTLS, smtps:// for TLS or smtp+plain:// for a local relay")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return errors.New("invalid URL for type email: remove everything after the host and port")
	case hasPassword || (u.User.Username() == "") != (s.Secret == ""):
		return errors.New("invalid login: put the user in the URL, as in smtp://USER@HOST, and the password in --secret-file")
	case u.Scheme == SchemePlain && s.Secret != "":
		return errors.New("invalid URL: a password requires encryption; use smtp:// or smtps://")
	}
	return nil
}

func (s Spec) validateAddresses() error {
	if s.From == "" || len(s.To) == 0 || len(s.To) > maxRecipients {
		return fmt.Errorf("e-mail requires a sender (--from) and 1 to %d recipients (--to)", maxRecipients)
	}
	for _, address := range append([]string{s.From}, s.To...) {
		if _, err := mail.ParseAddress(address); err != nil || len(address) > maxText {
			return fmt.Errorf(`invalid address %.80q in "from" or "to": use one address, such as ops@example.com`, address)
		}
	}
	return nil
}
