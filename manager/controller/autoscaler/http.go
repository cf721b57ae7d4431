package autoscaler

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"shoal/api/autoscale"
	"shoal/internal/net/outbound"
	"shoal/raftstore/state"
)

// maxResponse bounds the body of a signal.
const maxResponse = 1 << 20

// response is the outcome of a request that reached the server.
type response struct {
	status int
	body   []byte
}

func (r response) err() error { return outbound.StatusError(r.status) }

// send gets an endpoint, or posts body to it. Errors end up in events and logs, so they
// never contain the URL, which may hold a token.
func send(ctx context.Context, client *http.Client, to autoscale.Endpoint, secret *state.Secret, body []byte) (response, error) {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, to.URL, bytes.NewReader(body))
	if err != nil {
		return response{}, errors.New("invalid URL")
	}
	r.Header.Set("Accept", "application/json")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if to.Secret != "" {
		if secret == nil {
			return response{}, fmt.Errorf("secret %s does not exist", to.Secret)
		}
		authorize(r, strings.TrimSpace(string(secret.Spec.Data)))
	}
	got, err := client.Do(r)
	if err != nil {
		return response{}, outbound.Describe(err, r.URL.Host, callTimeout)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(io.LimitReader(got.Body, maxResponse+1))
	if err != nil {
		return response{}, outbound.Describe(err, r.URL.Host, callTimeout)
	}
	if len(text) > maxResponse {
		return response{}, errors.New("the response is larger than 1 MiB")
	}
	return response{got.StatusCode, text}, nil
}

func authorize(r *http.Request, credentials string) {
	if user, password, ok := strings.Cut(credentials, ":"); ok {
		r.SetBasicAuth(user, password)
	} else {
		r.Header.Set("Authorization", "Bearer "+credentials)
	}
}

// deliver posts a notification to a webhook.
func deliver(ctx context.Context, client *http.Client, to autoscale.Endpoint, secret *state.Secret, n autoscale.Notification) error {
	body, err := json.Marshal(n)
	if err != nil {
		return err
	}
	r, err := send(ctx, client, to, secret, body)
	if err != nil {
		return err
	}
	return r.err()
}
