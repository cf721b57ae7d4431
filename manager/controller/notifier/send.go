package notifier

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/api/notify"
	"shoal/internal/net/outbound"
	"shoal/internal/text/plain"
)

const (
	// sendTimeout is how long a server may take for a response.
	sendTimeout   = 30 * time.Second
	maxRetryAfter = time.Hour
	// maxResponseBytes are read for the reason of a refusal, of which maxReasonBytes are shown.
	maxResponseBytes = 8 << 10
	maxReasonBytes   = 200
	// minTokenBytes is the length from which a part of a URL may be a secret.
	minTokenBytes = 8
)

// sender delivers messages.
type sender struct {
	client    *http.Client
	mailRoots *x509.CertPool // nil: those of the host
}

// blame is what a failure is attributed to.
type blame int

const (
	blameServer  blame = iota // no other message would have arrived either
	blameEither               // such as an internal error, which may or may not pass
	blameContent              // the server has refused this message for good
)

// result is the outcome of one attempt.
type result struct {
	// isDelivered may come with an error, if a mail has reached only some of its recipients.
	isDelivered bool
	// err is stored and logged, so it contains no secret.
	err        error
	blame      blame
	retryAfter time.Duration
	// deferred are the recipients that may be tried again.
	deferred             []string
	hasRejectedRecipient bool
}

func (r result) text() string {
	if r.err == nil {
		return ""
	}
	return r.err.Error()
}

// send takes the recipients of a mail, which are those of to unless it is a retry.
func (s sender) send(ctx context.Context, to notify.Spec, m *notify.Message, recipients []string) (r result) {
	server, err := url.Parse(to.URL)
	if err != nil {
		return result{err: errors.New("invalid URL")}
	}
	mask := appspec.Mask(secretsOf(to, server)...)
	if to.Type == notify.Email {
		r = s.sendMail(ctx, server, to, m, recipients)
	} else {
		r = s.post(ctx, server, to, m, mask)
	}
	if r.err != nil {
		r.err = errors.New(mask.Replace(r.err.Error()))
	}
	return r
}

// secretsOf includes the parts of a URL that may be tokens, because responses often repeat them.
func secretsOf(to notify.Spec, server *url.URL) []string {
	password, _ := server.User.Password()
	secrets := []string{to.Secret, password}
	isSeparator := func(r rune) bool { return strings.ContainsRune("/?&=", r) }
	for _, part := range strings.FieldsFunc(server.RequestURI(), isSeparator) {
		if len(part) >= minTokenBytes {
			secrets = append(secrets, part)
		}
	}
	return secrets
}

func (s sender) post(ctx context.Context, server *url.URL, to notify.Spec, m *notify.Message, mask *strings.Replacer) result {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	request, err := newRequest(ctx, to, m)
	if err != nil {
		return result{err: outbound.Describe(err, server.Host, sendTimeout)}
	}
	response, err := s.client.Do(request)
	if err != nil {
		return result{err: outbound.Describe(err, server.Host, sendTimeout)}
	}
	defer response.Body.Close()
	err = outbound.StatusError(response.StatusCode)
	if err == nil {
		return result{isDelivered: true}
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes)) // the status is reported without it too
	isPage := strings.HasPrefix(response.Header.Get("Content-Type"), "text/html") && bytes.HasPrefix(bytes.TrimSpace(body), []byte("<"))
	if reason := strings.Join(strings.Fields(mask.Replace(string(body))), " "); reason != "" && !isPage {
		err = fmt.Errorf("%w: %s", err, plain.Line(reason, maxReasonBytes))
	}
	r := result{err: err, blame: blameOf(response.StatusCode), retryAfter: outbound.RetryAfter(response.Header, time.Now(), maxRetryAfter)}
	if r.retryAfter > 0 {
		r.blame = blameServer
	}
	return r
}

func newRequest(ctx context.Context, to notify.Spec, m *notify.Message) (*http.Request, error) {
	var body []byte
	var err error
	switch to.Type {
	case notify.Slack:
		body, err = json.Marshal(newSlackMessage(m))
	case notify.Teams:
		body, err = json.Marshal(newTeamsMessage(m))
	default:
		body, err = json.Marshal(m)
	}
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if to.Type != notify.Webhook {
		return r, nil
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	signature, err := notify.Sign(to.Secret, m.ID, timestamp, body)
	r.Header.Set("Webhook-Id", m.ID)
	r.Header.Set("Webhook-Timestamp", timestamp)
	r.Header.Set("Webhook-Signature", signature)
	return r, err
}

func blameOf(status int) blame {
	switch status {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return blameContent
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return blameServer
	}
	return blameEither
}
