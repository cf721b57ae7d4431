package probe

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

const (
	maxHeaderBytes = 1 << 20
	// The body may be a download or an endless stream.
	maxBodyBytes = 1 << 20
	bodyTime     = 100 * time.Millisecond
	// maxVisitRedirects is where browsers give up.
	maxVisitRedirects = 20
)

// RouteClient requests the routes of tasks as a proxy would for a visitor.
type RouteClient struct {
	// Dial connects to a task.
	Dial func(context.Context, netip.AddrPort) (net.Conn, error)
	// Routes returns the routes of all services for a host. Optional.
	Routes func(host string) []ingress.Route
}

// Get returns the status of a request after the redirects within its route, and the path to which those have led, or "".
func (c RouteClient) Get(ctx context.Context, addr netip.Addr, r assignment.RouteRequest) (_ assignment.Response, redirect string) {
	v := newVisit(r, c.Routes)
	for range maxVisitRedirects {
		status, response := c.send(ctx, addr, r, v.request(addr)) //nolint:bodyclose // send has closed it
		if !status.Works() || !v.follow(response) {
			return status, redirect
		}
		redirect = v.public.EscapedPath()
	}
	return assignment.RedirectLoop, ""
}

// send returns the response with a closed body, or nil if there is none.
func (c RouteClient) send(ctx context.Context, addr netip.Addr, r assignment.RouteRequest, request *http.Request) (assignment.Response, *http.Response) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return c.Dial(ctx, netip.AddrPortFrom(addr, r.Port))
		},
		TLSClientConfig:        &tls.Config{InsecureSkipVerify: true}, // as in the proxy
		DisableCompression:     true,
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		Protocols:              new(http.Protocols),
	}
	defer transport.CloseIdleConnections()
	transport.Protocols.SetHTTP1(r.Protocol != ingress.H2C)
	transport.Protocols.SetHTTP2(r.Protocol == ingress.HTTPS)
	transport.Protocols.SetUnencryptedHTTP2(r.Protocol == ingress.H2C)
	response, err := transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return assignment.NoResponse, nil
	}
	defer response.Body.Close()
	defer time.AfterFunc(bodyTime, cancel).Stop()
	isUpgrade := response.StatusCode == http.StatusSwitchingProtocols // whose body ignores the context
	status := assignment.Response(response.StatusCode)
	if !isUpgrade && breaksOff(response.Body) && ctx.Err() == nil && status.Works() {
		return assignment.TruncatedResponse, response
	}
	return status, response
}

func breaksOff(body io.Reader) bool {
	_, err := io.Copy(io.Discard, io.LimitReader(body, maxBodyBytes))
	return err != nil
}

// Sample returns the usual response to each request of a check.
func (c RouteClient) Sample(ctx context.Context, addr netip.Addr, check assignment.RouteCheck) []assignment.Response {
	ctx, cancel := context.WithTimeout(ctx, check.Timeout)
	defer cancel()
	responses := make([]assignment.Response, len(check.Requests))
	var requests sync.WaitGroup
	for i, r := range check.Requests {
		requests.Go(func() { responses[i] = c.bestOfThree(ctx, addr, r) })
	}
	requests.Wait()
	return responses
}

// bestOfThree keeps one chance error or success from deciding. The first response of a slow task has to do.
func (c RouteClient) bestOfThree(ctx context.Context, addr netip.Addr, r assignment.RouteRequest) assignment.Response {
	first, _ := c.Get(ctx, addr, r)
	second, _ := c.Get(ctx, addr, r)
	agree := first.Works() == second.Works() && first.Succeeds() == second.Succeeds()
	if agree || ctx.Err() != nil {
		return first
	}
	third, _ := c.Get(ctx, addr, r)
	return third
}
