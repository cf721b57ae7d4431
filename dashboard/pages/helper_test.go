package pages

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/stackenv"
	"shoal/core/apiversion"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	managerapi "shoal/manager/api"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cluster is the pages in front of a leader's real handlers, which serve a store without
// controllers.
type cluster struct {
	testing.TB
	store   *statetest.Store
	pages   *Pages
	session Session
	routes  *http.ServeMux

	mu sync.Mutex
	// intercept responds instead of the leader if it returns true.
	intercept func(http.ResponseWriter, *http.Request) bool
	problems  []api.Problem
}

func newCluster(tb testing.TB, store *statetest.Store) *cluster {
	config := Config{Log: slog.New(slog.NewTextHandler(tb.Output(), nil)), Composer: compose.Describer{}}
	config.Variables = stackenv.Editor{Loader: stackenv.LocalLoader{}}
	c := &cluster{TB: tb, store: store, pages: New(config), routes: http.NewServeMux()}
	leader, err := managerapi.New(managerapi.Config{Store: store, Linearizable: c.view, Problems: c.listProblems, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		tb.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = leader.Run(tb.Context()) }) // returns the context's error
	tb.Cleanup(running.Wait)
	for _, r := range leader.Routes() {
		c.routes.Handle(r.Method+" "+r.Pattern, r.Handler)
	}
	c.addNodeRoutes(leader)
	server := httptest.NewServer(c)
	tb.Cleanup(server.Close)
	apiClient, err := client.New(client.Config{Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { apiClient.Close() })
	c.session = Session{Client: apiClient, CSRF: "csrf-token", Identity: access.Identity{Name: "alice", Rights: access.Rights{Role: access.Admin}}}
	return c
}

// view is the state as a leader shows it to the session's user.
func (c *cluster) view(context.Context) (*state.View, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if rights := c.session.Identity.Rights; !rights.Unrestricted() {
		return rbac.View(c.store.View(), &rights), nil
	}
	return c.store.View(), nil
}

func (c *cluster) listProblems(*access.Rights) []api.Problem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.problems
}

func (c *cluster) setProblems(problems ...api.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = problems
}

func (c *cluster) setRights(r access.Rights) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session.Identity.Rights = r
}

// addNodeRoutes stands in for the routes that a daemon serves itself.
func (c *cluster) addNodeRoutes(leader *managerapi.API) {
	c.routes.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", api.MaxVersion) })
	c.routes.Handle("GET "+api.ProblemsPath, wire.HandleJSON(func(_ http.ResponseWriter, r *http.Request) ([]api.Problem, error) {
		return c.listProblems(nil), nil
	}))
	c.routes.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
		_ = leader.Events(r.Context(), r.URL.Query(), json.NewEncoder(w).Encode) // the client may disconnect
	})
}

func (c *cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	version, path, err := managerapi.SplitVersion(r.URL.Path)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	r = r.WithContext(apiversion.WithVersion(r.Context(), version))
	r.URL.Path = path
	c.mu.Lock()
	intercept := c.intercept
	c.mu.Unlock()
	if intercept == nil || !intercept(w, r) {
		c.routes.ServeHTTP(w, r)
	}
}

func (c *cluster) setIntercept(f func(http.ResponseWriter, *http.Request) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.intercept = f
}

// failWith makes every API request fail with err, except for the daemon's status.
func (c *cluster) failWith(err error) {
	c.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == api.StatusPath || r.URL.Path == "/_ping" {
			return false
		}
		httperr.Write(w, err)
		return true
	})
}

// respond adds a route with a fixed response.
func respond[T any](c *cluster, path string, body T) {
	c.routes.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(body); err != nil {
			c.Error(err)
		}
	})
}

type response struct {
	testing.TB
	request string
	*httptest.ResponseRecorder
}

func (c *cluster) do(r *http.Request) response {
	w := httptest.NewRecorder()
	c.pages.ServeHTTP(w, r.WithContext(WithSession(c.Context(), c.session)))
	return response{c.TB, r.Method + " " + r.URL.String(), w}
}

func (c *cluster) get(path string) response {
	return c.do(httptest.NewRequest(http.MethodGet, path, nil))
}

// poll requests a page as a browser does that shows the content with this digest.
func (c *cluster) poll(path, digest string) response {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("HX-Request", "true")
	r.Header.Set(digestHeader, digest)
	return c.do(r)
}

func (c *cluster) post(path string, form url.Values) response {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return c.do(r)
}

func (r response) expect(status int, texts ...string) response {
	r.Helper()
	if r.Code != status {
		r.Fatalf("%s: status %d, want %d:\n%s", r.request, r.Code, status, r.Body)
	}
	for _, text := range texts {
		if !strings.Contains(r.Body.String(), text) {
			r.Errorf("%s: %q is missing:\n%s", r.request, text, r.Body)
		}
	}
	return r
}

func (r response) without(texts ...string) response {
	r.Helper()
	for _, text := range texts {
		if strings.Contains(r.Body.String(), text) {
			r.Errorf("%s: contains %q:\n%s", r.request, text, r.Body)
		}
	}
	return r
}

func (r response) digest() string { return r.Header().Get(digestHeader) }
