package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	docker "github.com/docker/docker/client"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
)

// clientOfManagers returns a client with a test server for each handler.
func clientOfManagers(t *testing.T, handlers ...http.HandlerFunc) *Client {
	t.Helper()
	f, err := newFailover(Config{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, handler := range handlers {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		manager, err := New(Config{Host: server.URL, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
		}})
		if err != nil {
			t.Fatal(err)
		}
		f.managers = append(f.managers, manager)
	}
	c := &Client{baseURL: "http://shoal", failover: f}
	c.Client, err = docker.NewClientWithOpts(docker.WithHost("tcp://shoal"), docker.WithHTTPClient(&http.Client{Transport: f.transport()}))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func fixedResponse(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
}

func dropConnection(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestFailoverRepeatsAWriteWithItsID(t *testing.T) {
	for name, fault := range map[string]http.HandlerFunc{
		"dies":              dropConnection,
		"hangs":             func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"cuts its response": func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") },
		"is demoted":        fixedResponse(http.StatusServiceUnavailable, "not a manager"),
		"loses the leader":  fixedResponse(http.StatusGatewayTimeout, "unknown"),
		"is isolated":       fixedResponse(http.StatusInternalServerError, string(apierr.NoLeader)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			type write struct{ id, body string }
			writes := make(chan write, 4)
			record := func(next http.HandlerFunc) http.HandlerFunc {
				return func(w http.ResponseWriter, r *http.Request) {
					if !isRead(r) {
						body, _ := io.ReadAll(r.Body)
						writes <- write{r.Header.Get(api.RequestHeader), string(body)}
					}
					next(w, r)
				}
			}
			c := clientOfManagers(t, record(fault), record(fixedResponse(http.StatusOK, "{}")))
			if _, err := c.DeployStack(t.Context(), "shop", stackspec.Deploy{}); err != nil {
				t.Fatal(err)
			}
			if err := c.ServiceRemove(t.Context(), "web"); err != nil {
				t.Fatal(err)
			}
			first, repeated, next := <-writes, <-writes, <-writes
			if first.id == "" || first != repeated || next.id == "" || next.id == first.id || len(writes) > 0 {
				t.Errorf("the managers received %v, %v, %v and %d more", first, repeated, next, len(writes))
			}
		})
	}
}

func TestFailoverDoesNotRepeatOtherWrites(t *testing.T) {
	var writes atomic.Int32
	manager := func(w http.ResponseWriter, r *http.Request) {
		if !isRead(r) {
			writes.Add(1)
			dropConnection(w, r)
		}
	}
	c := clientOfManagers(t, manager, manager)
	if err := c.SwarmLeave(t.Context(), true); err == nil || writes.Load() != 0 {
		t.Errorf("leave was sent %d times: %v", writes.Load(), err)
	}
	if err := c.ContainerKill(t.Context(), "web.1", "HUP"); err == nil || writes.Load() != 1 {
		t.Errorf("kill was sent %d times: %v", writes.Load(), err)
	}
}

func TestFailoverReportsAnUnknownOutcome(t *testing.T) {
	c := clientOfManagers(t, dropConnection, fixedResponse(http.StatusServiceUnavailable, "not applied"))
	if err := c.RemoveStack(t.Context(), "shop"); !IsConnectionFailed(err) {
		t.Errorf("got %v", err)
	}
}

func TestFailoverUploadsTwoCopies(t *testing.T) {
	var copies atomic.Int32
	store := func(w http.ResponseWriter, r *http.Request) {
		if !isRead(r) {
			copies.Add(1)
		}
		fixedResponse(http.StatusOK, "{}")(w, r)
	}
	c := clientOfManagers(t, dropConnection, store, store, store)
	_, err := c.UploadImage(t.Context(), "web", func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("image")), nil })
	if err != nil || copies.Load() != 2 {
		t.Errorf("%d copies: %v", copies.Load(), err)
	}
}
