package autoscaler

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"syscall"

	"shoal/api/autoscale"
	"shoal/raftstore/state"
)

// maxResponse bounds the body of a signal.
const maxResponse = 1 << 20

// newClient follows no redirects, which could carry a secret to another host.
func newClient(transport http.RoundTripper) *http.Client {
	if transport == nil {
		dialer := &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error { return checkAddress(address) }}
		transport = &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, IdleConnTimeout: webhookInterval}
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// checkAddress refuses link-local addresses, where clouds serve a host's credentials.
func checkAddress(address string) error {
	if to, err := netip.ParseAddrPort(address); err == nil && to.Addr().Unmap().IsLinkLocalUnicast() {
		return errors.New("link-local addresses are not allowed")
	}
	return nil
}

// response is the outcome of a request that reached the server.
type response struct {
	status int
	body   []byte
}

func (r response) err() error {
	if r.status/100 != 2 {
		return fmt.Errorf("the server responded with %d %s", r.status, http.StatusText(r.status))
	}
	return nil
}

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
		return response{}, requestError(r.URL.Host, err)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(io.LimitReader(got.Body, maxResponse+1))
	if err != nil {
		return response{}, requestError(r.URL.Host, err)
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

func requestError(host string, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s did not respond within %s", host, callTimeout)
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("the leader cannot resolve %s; for a service of the cluster, publish a port and use http://127.0.0.1:PORT", dns.Name)
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return errors.New(shorten(err.Error(), 200))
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
