package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api"
	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/internal/net/httperr"
	"shoal/internal/text/lazyregexp"
)

// A request may take any time, so a second one tells a busy manager from one that hangs.
const (
	probeEvery   = time.Second
	probeTimeout = 5 * time.Second
)

var (
	errHung       = errors.New("the manager does not respond")
	versionPrefix = lazyregexp.New(`^/v[0-9.]+/`)
)

// SplitHosts returns the addresses in [Config.Host].
func SplitHosts(host string) []string {
	if strings.HasPrefix(host, "unix://") { // a path may contain commas
		return []string{host}
	}
	hosts := strings.Split(host, ",")
	for i := range hosts {
		hosts[i] = strings.TrimSpace(hosts[i])
	}
	return hosts
}

// failover sends each request to the manager that served the last one, or else to the next.
type failover struct {
	managers []*Client
	current  atomic.Int64 // index in managers
	mux      *http.ServeMux
	routes   map[string]route.Route // by pattern
}

func newFailover(c Config, hosts []string) (*failover, error) {
	f := &failover{mux: http.NewServeMux(), routes: map[string]route.Route{}}
	c.WrapTransport = nil // it applies to the failover as a whole
	for _, c.Host = range hosts {
		if !strings.HasPrefix(c.Host, "tcp://") {
			return nil, apierr.Invalid("connect to %q: each address in a list must be tcp://HOST:PORT", c.Host)
		}
		manager, err := New(c)
		if err != nil {
			return nil, err
		}
		f.managers = append(f.managers, manager)
	}
	for _, rt := range route.For(route.API) {
		f.mux.Handle(rt.Pattern, http.NotFoundHandler())
		f.routes[rt.Pattern] = rt
	}
	return f, nil
}

// transport returns f as the only type in which Docker's client finds a dialer for hijacked connections.
func (f *failover) transport() *http.Transport {
	t := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		managers, err := f.choose(ctx)
		if err != nil {
			return nil, err
		}
		return managers[0].Dialer()(ctx)
	}}
	t.RegisterProtocol("http", f)
	return t
}

// RoundTrip repeats reads, and the writes that the leader applies once per request ID.
// Other requests are sent once.
func (f *failover) RoundTrip(r *http.Request) (*http.Response, error) {
	_, pattern := f.mux.Handler(&http.Request{Method: r.Method, URL: &url.URL{Path: versionPrefix.ReplaceAllString(r.URL.Path, "/")}})
	rt := f.routes[pattern]
	switch {
	case isRead(r):
		return f.repeat(r, rt.Servers&route.Leader != 0)
	case rt.Servers == route.Leader && (r.Body == nil || r.Body == http.NoBody || r.GetBody != nil):
		r = r.Clone(r.Context())
		if r.Header.Get(api.RequestHeader) == "" {
			r.Header.Set(api.RequestHeader, id.New())
		}
		return f.repeat(r, true)
	case rt.Servers == route.Node && rt.Resource == route.Cluster:
		return nil, abandon(r, apierr.Invalid("this request changes the node that receives it: connect to one address"))
	}
	managers, err := f.choose(r.Context())
	if err != nil {
		return nil, abandon(r, err)
	}
	return managers[0].relay(r, false)
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// abandon closes the body of a request that is not sent, and returns err.
func abandon(r *http.Request, err error) error {
	if r.Body == nil {
		return err
	}
	return errors.Join(err, r.Body.Close())
}

// ordered returns the managers, starting with the current one.
func (f *failover) ordered() []*Client {
	i := f.current.Load()
	return slices.Concat(f.managers[i:], f.managers[:i])
}

// choose returns the managers, starting with one that reaches the leader if any does.
func (f *failover) choose(ctx context.Context) ([]*Client, error) {
	r, err := f.managers[0].newRequest(ctx, http.MethodGet, "/nodes"+params{"filters": `{"role":{"manager":true}}`}.encode(), nil, nil)
	if err != nil {
		return nil, err
	}
	resp, err := f.repeat(r, true)
	if err != nil {
		return nil, err
	}
	return f.ordered(), resp.Body.Close()
}

// repeat tries each manager once. finite says that the response is not a stream.
func (f *failover) repeat(r *http.Request, finite bool) (*http.Response, error) {
	var (
		failures  []error
		refusal   *http.Response
		uncertain bool // a manager may have applied the request
	)
	for _, manager := range f.ordered() {
		var connected atomic.Bool
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
		resp, err := manager.relay(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)), finite)
		switch {
		case err == nil:
			err = outageOf(resp)
			refusal, uncertain = resp, uncertain || resp.StatusCode == http.StatusGatewayTimeout
		case r.Context().Err() != nil:
			return nil, r.Context().Err()
		default:
			uncertain = uncertain || connected.Load()
		}
		if err == nil {
			f.current.Store(int64(slices.Index(f.managers, manager)))
			return resp, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", manager.host, err))
	}
	if uncertain && !isRead(r) {
		failures = append(failures, errors.New("the request may have been applied: check the result before you repeat it"))
	} else if refusal != nil {
		return refusal, nil
	}
	return nil, errors.Join(failures...)
}

// outageOf returns the error in a response from relay if another manager may succeed.
func outageOf(resp *http.Response) error {
	if resp.StatusCode < http.StatusInternalServerError {
		return nil
	}
	body, _ := buffer(resp) // it is already in memory
	err := httperr.Parse(resp.StatusCode, body)
	if IsOutage(err) || resp.StatusCode == http.StatusGatewayTimeout || apierr.ReasonOf(err) == apierr.NoLeader {
		return err
	}
	return nil
}

// buffer reads the body of a response into memory.
func buffer(resp *http.Response) ([]byte, error) {
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return body, err
}

// relay sends a request to this manager, and fails if the manager hangs. It reads finite
// responses and server errors completely, so that one that is cut counts as none.
func (c *Client) relay(r *http.Request, finite bool) (_ *http.Response, err error) {
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host, _ = strings.Cut(c.baseURL, "://")
	r.Host = ""
	if r.GetBody != nil {
		r.Body, err = r.GetBody()
		if err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	stop := c.cancelIfHung(ctx, cancel)
	defer stop()
	resp, err := c.HTTPClient().Transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	resp.Body = cancelingBody{resp.Body, cancel}
	if finite || resp.StatusCode >= http.StatusInternalServerError {
		if _, err := buffer(resp); err != nil {
			return nil, err
		}
	}
	return resp, nil
}

// cancelingBody releases the context of its request when it is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b cancelingBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// cancelIfHung probes this manager until stop is called.
func (c *Client) cancelIfHung(ctx context.Context, cancel context.CancelCauseFunc) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	var probing sync.WaitGroup
	probing.Go(func() {
		for backoff.Pause(ctx, probeEvery) == nil {
			probe, done := context.WithTimeout(ctx, probeTimeout)
			err := c.call(probe, http.MethodGet, api.VersionPath, nil, nil, nil)
			done()
			if ctx.Err() == nil && (IsConnectionFailed(err) || errors.Is(err, context.DeadlineExceeded)) {
				cancel(errHung)
			}
		}
	})
	return func() {
		end()
		probing.Wait()
	}
}
