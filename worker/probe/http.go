package probe

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"shoal/api/runspec"
)

const (
	// userAgent has the kubelet's prefix, by which applications exempt probes from logs and redirects.
	userAgent    = "kube-probe/shoal"
	maxRedirects = 10
	maxBody      = 10 << 10
	maxResponse  = 1 << 20
	// updateOrderHeader has the value "last" if updates should replace the task after the others.
	updateOrderHeader = "Shoal-Update-Order"
)

// checkHTTP follows redirects to the task's own address. Like the kubelet, it counts a redirect
// to another host as a success, without following it. It returns the header of the response that passed.
func checkHTTP(ctx context.Context, network Network, p *runspec.HTTPProbe) (http.Header, error) {
	host, err := network.Host()
	if err != nil {
		return nil, err
	}
	req := newRequest(host, p)
	for range maxRedirects {
		resp, err := roundTrip(ctx, network, req) //nolint:bodyclose // roundTrip has closed the connection
		if err != nil {
			return nil, err
		}
		if resp.StatusCode < http.StatusOK || resp.StatusCode >= http.StatusBadRequest {
			return nil, Failure("status " + strconv.Itoa(resp.StatusCode))
		}
		if resp.StatusCode < http.StatusMultipleChoices {
			return resp.Header, nil
		}
		next, err := resp.Location()
		if err != nil || next.Hostname() != host {
			return resp.Header, nil //nolint:nilerr // there is no redirect to follow
		}
		req.URL = next
	}
	return nil, Failure("too many redirects")
}

func newRequest(host string, p *runspec.HTTPProbe) *http.Request {
	target, err := url.Parse(p.Path)
	if err != nil {
		target = &url.URL{Path: p.Path}
	}
	target.Scheme, target.Host = "http", net.JoinHostPort(host, strconv.Itoa(int(p.Port)))
	if p.TLS {
		target.Scheme = "https"
	}
	if !strings.HasPrefix(target.Path, "/") {
		target.Path = "/" + target.Path
	}
	header := http.Header{}
	for _, h := range p.Headers {
		header.Add(h.Name, h.Value)
	}
	if header["User-Agent"] == nil {
		header.Set("User-Agent", userAgent)
	}
	if header["Accept"] == nil {
		header.Set("Accept", "*/*")
	} else if header.Get("Accept") == "" {
		header.Del("Accept")
	}
	return &http.Request{Method: http.MethodGet, URL: target, Host: header.Get("Host"), Header: header, Close: true}
}

// roundTrip sends one request on its own connection, and discards the body of the response.
// An http.Transport would start three goroutines for that.
func roundTrip(ctx context.Context, network Network, req *http.Request) (*http.Response, error) {
	port, err := portOf(req.URL)
	if err != nil {
		return nil, err
	}
	raw, err := network.Dial(ctx, port)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // interrupts reads and writes
	conn := raw
	if req.URL.Scheme == "https" {
		conn = tls.Client(raw, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the peer is the task itself
	}
	if err := req.Write(conn); err != nil {
		return nil, failure(err)
	}
	reader := bufio.NewReaderSize(io.LimitReader(conn, maxResponse), 1024)
	for {
		resp, err := http.ReadResponse(reader, req)
		if err != nil {
			return nil, failure(err)
		}
		if resp.StatusCode < http.StatusOK && resp.StatusCode != http.StatusSwitchingProtocols {
			continue // informational
		}
		if _, err := io.Copy(io.Discard, io.LimitReader(resp.Body, maxBody)); err != nil {
			return nil, failure(err)
		}
		return resp, nil
	}
}

func portOf(u *url.URL) (uint16, error) {
	switch {
	case u.Port() == "" && u.Scheme == "https":
		return 443, nil
	case u.Port() == "":
		return 80, nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil {
		return 0, Failure("redirect to an invalid port")
	}
	return uint16(port), nil
}
