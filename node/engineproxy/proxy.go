// Package engineproxy passes API requests to the local Docker Engine. It presents
// cluster networks in place of their bridges, attaches standalone containers to
// them, and relays requests for containers on other nodes.
package engineproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"sync"
	"time"

	"github.com/docker/docker/api/types/registry"

	"shoal/internal/net/httperr"
	"shoal/manager/remote/relay"
)

// maxBufferedBytes is more than the JSON of a request has. The engine reads an archive before it responds.
const maxBufferedBytes = 64 << 10

// Proxy passes calls that are not about the cluster to the local Docker
// Engine: streams and hijacked connections included.
type Proxy struct {
	// CheckElsewhere is CheckPinnable for the images of other nodes. It may be set before the first request.
	CheckElsewhere func(ctx context.Context, name string, lookUp func(ref string) error) error

	socket    string
	transport *http.Transport
	proxy     *httputil.ReverseProxy
	log       *slog.Logger

	mu       sync.Mutex
	versions VersionRange // last reported by the engine
}

// New returns a proxy for the engine at a unix socket.
func New(socket string, log *slog.Logger) *Proxy {
	e := &Proxy{socket: socket, log: log}
	e.transport = &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", e.socket)
		},
		DisableCompression: true,     // pass on what the engine sends
		ReadBufferSize:     16 << 10, // of logs, many lines at once
	}
	e.proxy = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", "engine", "docker"
		},
		Transport:     containerView{e},
		FlushInterval: -1, // logs and events at once
		ErrorLog:      slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			if r.Context().Err() == nil {
				httperr.WriteStatus(w, http.StatusServiceUnavailable, fmt.Errorf("the Docker Engine at unix://%s is not responding: %w", e.socket, err))
			}
		},
	}
	return e
}

// Close closes idle connections.
func (e *Proxy) Close() { e.transport.CloseIdleConnections() }

func (e *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The engine responds to some requests, such as a push, without reading their body. The server then closes
	// that body, and a transport that is still reading it would end the response early.
	if r.ContentLength > 0 && r.ContentLength <= maxBufferedBytes {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			httperr.WriteStatus(w, http.StatusBadRequest, fmt.Errorf("read the request: %w", err))
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	e.proxy.ServeHTTP(w, r)
}

// ask sends a GET to the engine.
func (e *Proxy) ask(ctx context.Context, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker"+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := e.transport.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("the Docker Engine at unix://%s is not responding: %w", e.socket, err)
	}
	return response, nil
}

// Get asks the engine and decodes its answer.
func (e *Proxy) Get(ctx context.Context, path string, into any) error {
	response, err := e.ask(ctx, path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the Docker Engine returned %s for %s", response.Status, path)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// InspectImage has the engine ask the registry of an image what it has.
func (e *Proxy) InspectImage(ctx context.Context, image, auth string) (found registry.DistributionInspect, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker/distribution/"+image+"/json", nil)
	if err != nil {
		return found, err
	}
	if auth != "" {
		r.Header.Set(registry.AuthHeader, auth)
	}
	response, err := e.transport.RoundTrip(r)
	if err != nil {
		return found, fmt.Errorf("the Docker Engine at unix://%s is not responding: %w", e.socket, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		const maxErrorBytes = 4 << 10
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes)) // the status is enough for an error
		return found, fmt.Errorf("the Docker Engine returned %s for the digest of %s: %w", response.Status, image, httperr.Parse(response.StatusCode, body))
	}
	return found, json.NewDecoder(response.Body).Decode(&found)
}

// VersionRange is a range of API versions, as GET /version reports it.
type VersionRange struct {
	Min string `json:"MinAPIVersion"`
	Max string `json:"ApiVersion"`
}

// apiVersions returns the API versions that the engine accepts: the last known
// ones while it is down, and the zero value if it was never up.
func (e *Proxy) apiVersions(ctx context.Context) VersionRange {
	var v VersionRange
	err := e.Get(ctx, "/version", &v)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil && v.Max != "" {
		e.versions = v
	}
	return e.versions
}

// APIVersion returns the newest of apiVersions.
func (e *Proxy) APIVersion(ctx context.Context) string { return e.apiVersions(ctx).Max }

// Introduce tells what the engine's own answer to a ping says of it: which
// builder clients should use, and whether it is experimental.
func (e *Proxy) Introduce(ctx context.Context, h http.Header) {
	h.Set("Docker-Experimental", "false")
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	response, err := e.ask(ctx, "/_ping")
	if err != nil {
		return // a ping of shoal does not fail because the engine is down
	}
	defer response.Body.Close()
	for _, name := range []string{"Docker-Experimental", "Builder-Version"} {
		if value := response.Header.Get(name); value != "" {
			h.Set(name, value)
		}
	}
}

// Events hands on the engine's events until its stream ends. It calls opened
// once the engine has accepted the query.
func (e *Proxy) Events(ctx context.Context, query string, opened func(), emit func(any) error) error {
	response, err := e.ask(ctx, relay.EventsPath(e.APIVersion(ctx))+"?"+query)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		var refusal httperr.Response
		_ = json.NewDecoder(response.Body).Decode(&refusal) // the status says enough
		return fmt.Errorf("events of the Docker Engine: %s: %s", response.Status, refusal.Message)
	}
	opened()
	dec := json.NewDecoder(response.Body)
	for {
		var event json.RawMessage
		if err := dec.Decode(&event); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := emit(event); err != nil {
			return err
		}
	}
}
