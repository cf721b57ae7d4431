// Package outbound connects managers to servers that users name, such as webhooks.
package outbound

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"shoal/internal/text/plain"
)

// Dial connects to any address that is not link-local.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error { return checkAddress(resolved) }}
	return dialer.DialContext(ctx, network, address)
}

// checkAddress refuses link-local addresses, where clouds serve a host's credentials.
func checkAddress(address string) error {
	if to, err := netip.ParseAddrPort(address); err == nil && to.Addr().Unmap().IsLinkLocalUnicast() {
		return errors.New("link-local addresses are not allowed")
	}
	return nil
}

// NewTransport returns a transport that connects with [Dial], through the proxy of the environment if there is one.
// config may be nil.
func NewTransport(config *tls.Config) *http.Transport {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: Dial, TLSClientConfig: config, IdleConnTimeout: time.Minute}
}

// NewClient follows no redirects, which could carry a secret to another host. transport may be nil.
func NewClient(transport http.RoundTripper) *http.Client {
	if transport == nil {
		transport = NewTransport(nil)
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// StatusError returns an error unless an HTTP status means success.
func StatusError(status int) error {
	if status/100 != 2 {
		return fmt.Errorf("the server responded with %d %s", status, http.StatusText(status))
	}
	return nil
}

// Describe rewords the error of a request for events and logs. It omits the URL, which may hold a token.
func Describe(err error, host string, timeout time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s did not respond within %s", host, timeout)
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("the leader cannot resolve %s; for a service of the cluster, publish a port and use http://127.0.0.1:PORT", dns.Name)
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return errors.New(plain.Line(err.Error(), 200))
}
