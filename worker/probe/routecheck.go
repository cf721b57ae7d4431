package probe

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

const (
	routeUserAgent = "shoal-port-check"
	maxHeaderBytes = 1 << 20
	// The body may be a download or an endless stream.
	maxBodyBytes = 1 << 20
	bodyTime     = 100 * time.Millisecond
)

// RouteDial connects to a task.
type RouteDial func(context.Context, netip.AddrPort) (net.Conn, error)

// CheckRoutes returns the status of one request. It follows no redirect.
func CheckRoutes(ctx context.Context, dial RouteDial, addr netip.Addr, r assignment.RouteRequest) assignment.Response {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return dial(ctx, netip.AddrPortFrom(addr, r.Port))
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
	response, err := transport.RoundTrip(newRouteRequest(addr, r).WithContext(ctx))
	if err != nil {
		return assignment.NoResponse
	}
	defer response.Body.Close()
	defer time.AfterFunc(bodyTime, cancel).Stop()
	isUpgrade := response.StatusCode == http.StatusSwitchingProtocols // whose body ignores the context
	status := assignment.Response(response.StatusCode)
	if !isUpgrade && breaksOff(response.Body) && ctx.Err() == nil && status.Works() {
		return assignment.TruncatedResponse
	}
	return status
}

func breaksOff(body io.Reader) bool {
	_, err := io.Copy(io.Discard, io.LimitReader(body, maxBodyBytes))
	return err != nil
}

func newRouteRequest(addr netip.Addr, r assignment.RouteRequest) *http.Request {
	header := http.Header{"User-Agent": {routeUserAgent}, "Accept": {"*/*"}}
	for _, h := range r.Headers {
		header.Set(h.Name, h.Value)
		if h.Value == "" {
			header.Del(h.Name)
		}
	}
	target := &url.URL{Scheme: "http", Host: cmp.Or(header.Get("Host"), r.Host, addr.String()), Path: r.Path}
	if r.Protocol == ingress.HTTPS {
		target.Scheme = "https"
	}
	return &http.Request{Method: http.MethodGet, URL: target, Header: header}
}

// SampleRoutes returns the usual response to each request of a check.
func SampleRoutes(ctx context.Context, dial RouteDial, addr netip.Addr, check assignment.RouteCheck) []assignment.Response {
	ctx, cancel := context.WithTimeout(ctx, check.Timeout)
	defer cancel()
	responses := make([]assignment.Response, len(check.Requests))
	var requests sync.WaitGroup
	for i, r := range check.Requests {
		requests.Go(func() { responses[i] = bestOfThree(ctx, dial, addr, r) })
	}
	requests.Wait()
	return responses
}

// bestOfThree keeps one chance error or success from deciding. The first response of a slow task has to do.
func bestOfThree(ctx context.Context, dial RouteDial, addr netip.Addr, r assignment.RouteRequest) assignment.Response {
	first := CheckRoutes(ctx, dial, addr, r)
	second := CheckRoutes(ctx, dial, addr, r)
	if first.Works() == second.Works() || ctx.Err() != nil {
		return first
	}
	return CheckRoutes(ctx, dial, addr, r)
}
