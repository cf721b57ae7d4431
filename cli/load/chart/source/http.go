package source

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync/atomic"
	"time"

	"github.com/docker/go-units"
)

// Limits of downloads.
const (
	maxArchiveBytes    = 100 << 20
	maxIndexBytes      = 64 << 20
	maxProvenanceBytes = 1 << 20
	maxRedirects       = 10

	// stallTimeout is how long a server may take to accept a connection or to transfer a byte.
	stallTimeout = 15 * time.Second
	// requestTimeout ends a transfer that is slow without ever stalling.
	requestTimeout = 10 * time.Minute
)

// newHTTPClient returns a client that stops when ctx ends, because Helm's calls take no
// context. Its responses together may have maxBytes.
func newHTTPClient(ctx context.Context, o Options, maxBytes int64) (*http.Client, error) {
	config, err := tlsConfig(o)
	if err != nil {
		return nil, err
	}
	timeout := cmp.Or(o.stallTimeout, stallTimeout)
	base := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: config,
		// Some servers label archives with Content-Encoding: gzip, and digests cover the compressed bytes.
		DisableCompression: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return stallConn{conn, timeout}, nil
		},
	}
	return &http.Client{
		Transport: &limitedTransport{Transport: base, ctx: ctx, maxBytes: maxBytes},
		Timeout:   requestTimeout, CheckRedirect: checkRedirect,
	}, nil
}

func tlsConfig(o Options) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: o.InsecureSkipTLSVerify} //nolint:gosec // the user asked for it
	if o.FurtherCAs != "" {
		system, _ := x509.SystemCertPool() // nil if there is none
		config.RootCAs = cmp.Or(system, x509.NewCertPool())
		config.RootCAs.AppendCertsFromPEM([]byte(o.FurtherCAs))
	}
	if o.CAFile != "" {
		data, err := os.ReadFile(o.CAFile)
		if err != nil {
			return nil, fmt.Errorf("read --ca-file: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(data) {
			return nil, fmt.Errorf("--ca-file %s contains no PEM certificate", o.CAFile)
		}
	}
	if o.CertFile != "" || o.KeyFile != "" {
		pair, err := tls.LoadX509KeyPair(o.CertFile, o.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("read --cert-file and --key-file: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// checkRedirect is stricter than net/http, which forwards credentials to subdomains and other ports.
func checkRedirect(next *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	}
	if !sameOrigin(next.URL, via[0].URL) {
		next.Header.Del("Authorization")
	}
	return nil
}

func sameOrigin(a, b *url.URL) bool { return a.Scheme == b.Scheme && a.Host == b.Host }

// stallConn fails when no data moves in either direction for the timeout.
type stallConn struct {
	net.Conn
	timeout time.Duration
}

func (c stallConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

type limitedTransport struct {
	*http.Transport
	ctx      context.Context
	maxBytes int64
	received atomic.Int64
}

func (t *limitedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(request.WithContext(t.ctx))
	if err != nil {
		return nil, err
	}
	if request.Method == http.MethodGet && response.ContentLength > t.maxBytes {
		return nil, errors.Join(t.tooLarge(), response.Body.Close())
	}
	response.Body = limitedBody{response.Body, t}
	return response, nil
}

func (t *limitedTransport) tooLarge() error {
	return fmt.Errorf("the download exceeds the limit of %s", units.BytesSize(float64(t.maxBytes)))
}

type limitedBody struct {
	io.ReadCloser
	transport *limitedTransport
}

func (b limitedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.transport.received.Add(int64(n)) > b.transport.maxBytes {
		return 0, b.transport.tooLarge()
	}
	return n, err
}

// statusError is an HTTP response other than 200.
type statusError int

func (e statusError) Error() string {
	text := fmt.Sprintf("%d %s", int(e), http.StatusText(int(e)))
	if e == http.StatusUnauthorized || e == http.StatusForbidden {
		text += "; check --username and --password, or add the repository with them"
	}
	return text
}

// get downloads href. It sends the credentials of o only if href has the origin of owner.
func get(ctx context.Context, href, owner string, o Options, maxBytes int64) (*bytes.Buffer, error) {
	target, err := parseHTTPURL(href)
	if err != nil {
		return nil, err
	}
	client, err := newHTTPClient(ctx, o, maxBytes)
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, href, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", "shoal")
	if origin, err := url.Parse(owner); err == nil && o.Username != "" && (o.PassCredentials || sameOrigin(origin, target)) {
		request.SetBasicAuth(o.Username, o.Password)
	}
	body, err := readResponse(client, request)
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", target.Redacted(), explainNetworkError(ctx, err))
	}
	return body, nil
}

func readResponse(client *http.Client, request *http.Request) (*bytes.Buffer, error) {
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, statusError(response.StatusCode)
	}
	var body bytes.Buffer
	_, err = body.ReadFrom(response.Body)
	return &body, err
}

func parseHTTPURL(href string) (*url.URL, error) {
	u, err := url.Parse(href)
	if err != nil {
		return nil, errors.New("invalid URL: expected https://HOST/PATH") // the cause would quote any password
	}
	if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("invalid URL %q: expected https://HOST/PATH or http://HOST/PATH", u.Redacted())
	}
	return u, nil
}

// redact hides the password in a URL.
func redact(href string) string {
	if u, err := url.Parse(href); err == nil && u.User != nil {
		return u.Redacted()
	}
	return href
}

// explainNetworkError adds the next step, and drops the URL, which after a redirect may contain a token.
func explainNetworkError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if network, ok := errors.AsType[net.Error](err); ok && network.Timeout() {
		return fmt.Errorf("the server did not respond in time: %w", err)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%w; pass the CA's certificate with --ca-file", err)
	}
	return err
}
