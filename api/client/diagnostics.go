package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api"
)

// Version returns the daemon's version and cluster membership.
func (c *Client) Version(ctx context.Context) (api.Version, error) {
	return get[api.Version](ctx, c, api.VersionPath)
}

// Status returns the health of the node and its cluster. It needs no leader.
func (c *Client) Status(ctx context.Context) ([]api.Finding, error) {
	return get[[]api.Finding](ctx, c, api.StatusPath)
}

// Preflight checks the daemon's host.
func (c *Client) Preflight(ctx context.Context) ([]api.Finding, error) {
	return get[[]api.Finding](ctx, c, api.PreflightPath)
}

// Doctor checks all nodes and the connectivity between them.
func (c *Client) Doctor(ctx context.Context) (api.Diagnosis, error) {
	return get[api.Diagnosis](ctx, c, prefix+"/doctor")
}

// Why explains the state of a service, task, node or stack, or of the routes of a host name or URL.
func (c *Client) Why(ctx context.Context, ref string) (api.Why, error) {
	if host := hostOfURL(ref); host != "" {
		ref = host
	}
	// The daemon would redirect a path with an empty segment.
	if strings.Contains("/"+ref, "//") {
		return api.Why{}, errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf("%q is neither a name nor a URL with a host", ref))
	}
	return get[api.Why](ctx, c, objectPath("why", ref))
}

// hostOfURL returns the host of a URL, or "" for other text. Without a scheme, only a dot
// in the host or a port distinguishes a URL from a mistyped name.
func hostOfURL(ref string) string {
	hasScheme := strings.Contains(ref, "://")
	if !hasScheme {
		ref = "//" + ref
	}
	u, err := url.Parse(ref)
	if err != nil {
		return ""
	}
	isDomainWithPath := strings.Contains(u.Hostname(), ".") && u.Path != ""
	if hasScheme || isDomainWithPath || u.Port() != "" {
		return u.Hostname()
	}
	return ""
}

// Healthz returns nil if the daemon responds.
func (c *Client) Healthz(ctx context.Context) error {
	return c.call(ctx, http.MethodGet, prefix+"/healthz", nil, nil, nil)
}

// Livez returns nil if the daemon passes its liveness check.
func (c *Client) Livez(ctx context.Context) error {
	return c.call(ctx, http.MethodGet, prefix+"/livez", nil, nil, nil)
}

// Readyz returns nil if the node is a working member of a cluster.
func (c *Client) Readyz(ctx context.Context) error {
	return c.call(ctx, http.MethodGet, prefix+"/readyz", nil, nil, nil)
}

// Metrics writes the daemon's metrics to w in the Prometheus text format.
func (c *Client) Metrics(ctx context.Context, w io.Writer) error {
	return c.download(ctx, prefix+"/metrics", w)
}

// Profile writes a Go profile such as "heap", "profile" (CPU) or "trace" to w. If
// seconds is not 0, it samples for that long. It requires a unix:// host.
func (c *Client) Profile(ctx context.Context, name string, seconds int, w io.Writer) error {
	return c.download(ctx, objectPath("debug", name)+params{"seconds": optional(seconds)}.encode(), w)
}

// download copies a response body to w.
func (c *Client) download(ctx context.Context, path string, w io.Writer) error {
	resp, err := c.do(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("read response from %s: %w", path, err)
	}
	return nil
}

// WhyConnection explains whether a service or an address may connect to SERVICE:PORT or ADDRESS:PORT.
func (c *Client) WhyConnection(ctx context.Context, source, to string) (api.Why, error) {
	return get[api.Why](ctx, c, objectPath("why", source)+"/connection"+params{"to": to}.encode())
}
