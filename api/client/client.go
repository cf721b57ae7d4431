// Package client is the Go client for shoal's HTTP API.
//
// A [Client] embeds Docker's client, which covers the Docker Engine API. Its own
// methods cover /shoal/v1 and the fields that shoal adds to services, nodes and
// the cluster. Objects are referenced by name, ID or ID prefix.
//
// Error responses have an errdefs kind, such as [errdefs.IsNotFound].
// [IsConnectionFailed] identifies requests that got no response.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	docker "github.com/docker/docker/client"

	"shoal/api"
	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	"shoal/internal/text/author"
)

// DefaultHost is the socket of the daemon on this machine.
const DefaultHost = "unix:///run/shoal/shoal.sock"

const (
	prefix           = "/shoal/v1"
	maxResponseBytes = 256 << 20 // far above 25 revisions of a stack with large configs
	maxErrorBytes    = 1 << 20
)

// Config selects a daemon. The zero value selects the local one.
type Config struct {
	// Host is unix:///PATH or tcp://HOST:PORT. Several tcp:// addresses of one cluster's managers
	// may be separated by commas: requests then continue on the next one during an outage.
	Host string
	// CAFile, CertFile and KeyFile are the PEM files that `shoal certificate`
	// writes. A tcp:// host requires all three, or a token.
	CAFile, CertFile, KeyFile string
	// Token is a token from `shoal token create`. Requests have its rights, on any
	// kind of host. It pins the root CA, so CAFile is needed only after a rotation.
	Token     string
	UserAgent string
	// User is the name of the person behind the requests. Records show it as unverified, beside the verified identity.
	User string
	// Anonymous connects to a tcp:// host without a credential, which suffices for [Client.Login].
	// The root CA is that of CAFile, or else the one with CAHash.
	Anonymous bool
	CAHash    string
	// Dial, if set, opens every connection, for example through SSH. Host then
	// only names the daemon in errors, and the TLS files are not used.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// WrapTransport, if set, returns the transport for all requests except those that take over a connection.
	WrapTransport func(http.RoundTripper) http.RoundTripper
}

// Client calls one daemon, or any of several managers. It is safe for concurrent use.
type Client struct {
	*docker.Client
	host, baseURL, userAgent string
	authorization            string // a header value; secret
	user                     string
	failover                 *failover // nil with one address
}

// New returns a client without connecting. Close releases its idle connections.
func New(c Config) (*Client, error) {
	host := cmp.Or(c.Host, DefaultHost)
	client := &Client{host: host, baseURL: "http://shoal", userAgent: cmp.Or(c.UserAgent, "shoal-client")}
	opts := []docker.Opt{docker.WithHost(host), docker.WithAPIVersionNegotiation(), docker.WithUserAgent(client.userAgent)}
	token, err := pki.ParseUserToken(c.Token)
	if c.Token != "" {
		if err != nil {
			return nil, err
		}
		client.authorization = "Bearer " + c.Token
	}
	client.user = author.Clean(c.User)
	opts = append(opts, docker.WithHTTPHeaders(client.identity()))
	switch scheme, addr, _ := strings.Cut(host, "://"); {
	case c.Dial != nil:
		opts[0] = docker.WithHost("tcp://shoal")
		opts = append(opts, docker.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: c.Dial}, CheckRedirect: docker.CheckRedirect}))
	case len(SplitHosts(host)) > 1:
		client.failover, err = newFailover(c, SplitHosts(host))
		if err != nil {
			return nil, err
		}
		opts[0] = docker.WithHost("tcp://shoal")
		opts = append(opts, docker.WithHTTPClient(&http.Client{Transport: client.failover.transport(), CheckRedirect: docker.CheckRedirect}))
	case scheme == "unix" && c.CAFile+c.CertFile+c.KeyFile == "":
	case scheme == "tcp" && c.Token != "":
		opts = append(opts, withManagerTLS(token.ClientTLS, c.CAFile))
		client.baseURL = "https://" + strings.TrimRight(addr, "/")
	case scheme == "tcp" && c.Anonymous:
		opts = append(opts, withManagerTLS(func(root *x509.Certificate) *tls.Config { return pki.AnonymousTLS(c.CAHash, root) }, c.CAFile))
		client.baseURL = "https://" + strings.TrimRight(addr, "/")
	case scheme == "tcp" && c.CAFile != "" && c.CertFile != "" && c.KeyFile != "":
		opts = append(opts, docker.WithTLSClientConfig(c.CAFile, c.CertFile, c.KeyFile))
		client.baseURL = "https://" + strings.TrimRight(addr, "/")
	default:
		return nil, errdefs.ErrInvalidArgument.WithMessage("connect to " + host + ": use unix:///PATH without TLS files, or tcp://HOST:PORT with all three or a token")
	}
	if client.Client, err = newDockerClient(opts, c.WrapTransport); err != nil {
		return nil, fmt.Errorf("connect to %s: %w", host, err)
	}
	return client, nil
}

// identity returns the headers that say who sends a request, and which fields the sender knows.
func (c *Client) identity() map[string]string {
	header := map[string]string{"Authorization": c.authorization, api.UserHeader: c.user, api.LevelHeader: strconv.Itoa(api.FeatureLevel)}
	maps.DeleteFunc(header, func(_, value string) bool { return value == "" })
	return header
}

// newDockerClient wraps the transport last, because Docker's client takes its dialer from the original.
func newDockerClient(opts []docker.Opt, wrap func(http.RoundTripper) http.RoundTripper) (*docker.Client, error) {
	c, err := docker.NewClientWithOpts(opts...)
	if err != nil || wrap == nil {
		return c, err
	}
	wrapped := c.HTTPClient()
	wrapped.Transport = wrap(wrapped.Transport)
	return c, docker.WithHTTPClient(wrapped)(c)
}

// Close releases idle connections.
func (c Client) Close() error {
	err := c.Client.Close()
	if c.failover != nil {
		for _, manager := range c.failover.managers {
			err = errors.Join(err, manager.Close())
		}
	}
	return err
}

var errNoResponse = errors.New("no response")

// IsConnectionFailed reports whether a request got no response. A write may
// still have been applied; see [WithRequestID].
func IsConnectionFailed(err error) bool {
	return errors.Is(err, errNoResponse) || docker.IsErrConnectionFailed(err)
}

type requestIDKey struct{}

// WithRequestID makes one write safe to retry: the managers apply it once per ID.
// It has no effect on the methods of the embedded Docker client.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

func get[T any](ctx context.Context, c *Client, path string) (out T, err error) {
	err = c.call(ctx, http.MethodGet, path, nil, nil, &out)
	return out, err
}

func post[T any](ctx context.Context, c *Client, path string, in any) (out T, err error) {
	err = c.call(ctx, http.MethodPost, path, nil, in, &out)
	return out, err
}

// call sends in as JSON and decodes the response into out. Either may be nil.
func (c *Client) call(ctx context.Context, method, path string, header map[string]string, in, out any) error {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("encode request to %s: %w", path, err)
		}
		body = bytes.NewReader(data)
	}
	resp, err := c.do(ctx, method, path, header, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return decode(resp.Body, path, out)
}

func decode(body io.Reader, path string, out any) error {
	data, err := io.ReadAll(io.LimitReader(body, maxResponseBytes))
	if err != nil {
		return fmt.Errorf("read response from %s: %w", path, err)
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("decode response from %s: %w", path, err)
	}
	return nil
}

// do sends a request with the non-empty headers. Any status but 2xx is an error.
func (c *Client) do(ctx context.Context, method, path string, header map[string]string, body io.Reader) (*http.Response, error) {
	req, err := c.newRequest(ctx, method, path, header, body)
	if err != nil {
		return nil, err
	}
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		return nil, c.connectionError(ctx, err)
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		return nil, responseError(resp)
	}
	return resp, nil
}

func (c *Client) newRequest(ctx context.Context, method, path string, header map[string]string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.baseURL+path, body)
	if err != nil {
		return nil, err
	}
	// An empty reference would be redirected to another route.
	if p := req.URL.EscapedPath(); strings.Contains(p+"/", "//") {
		return nil, errdefs.ErrInvalidArgument.WithMessage(method + " " + p + ": name or ID is empty")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", c.userAgent)
	for key, value := range c.identity() {
		req.Header.Set(key, value)
	}
	if id, _ := ctx.Value(requestIDKey{}).(string); id != "" {
		req.Header.Set(api.RequestHeader, id)
	}
	for key, value := range header {
		if value != "" {
			req.Header.Set(key, value)
		}
	}
	return req, nil
}

func (c *Client) connectionError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("request to %s: %w: %w", c.host, errNoResponse, err)
}

func responseError(resp *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))                           // the status is enough if this fails
	err := fmt.Errorf("Error response from daemon: %w", httperr.Parse(resp.StatusCode, body)) //nolint:staticcheck // Docker's wording
	// The daemon's handlers respond with JSON, and its router with text.
	if resp.StatusCode == http.StatusNotFound && !json.Valid(body) {
		return fmt.Errorf("%w: if the daemon or the leader is older than this client, upgrade or restart it", err)
	}
	return err
}

// objectPath returns the path of one object under /shoal/v1.
func objectPath(collection, ref string) string {
	return prefix + "/" + collection + "/" + url.PathEscape(ref)
}

// params are query parameters. Empty values are omitted.
type params map[string]string

func (p params) encode() string {
	query := url.Values{}
	for key, value := range p {
		if value != "" {
			query.Set(key, value)
		}
	}
	if len(query) == 0 {
		return ""
	}
	return "?" + query.Encode()
}

// optional formats a query parameter, or returns "" for the zero value.
func optional[T comparable](v T) string {
	var zero T
	if v == zero {
		return ""
	}
	return fmt.Sprint(v)
}
