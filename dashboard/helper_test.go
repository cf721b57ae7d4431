package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/dashboard/pages"
	"shoal/internal/net/httperr"
	"shoal/node/listener"
)

const origin = "https://localhost:9443"

// fakePages shows what the server passes on.
type fakePages struct{}

func (fakePages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/refused":
		w.WriteHeader(http.StatusForbidden)
	case "/slow":
		<-r.Context().Done()
		w.WriteHeader(http.StatusInternalServerError)
	}
	fmt.Fprint(w, "page ", r.PostFormValue("replicas"))
}

func (fakePages) Static() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "static") })
}

func (fakePages) LoginWithProviders(w http.ResponseWriter, status int, form pages.LoginForm, _ []string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "login %+v", form)
}

// fixture is a dashboard with token login, and a fake daemon that it reaches in memory.
type fixture struct {
	*Server
	t      *testing.T
	daemon *http.ServeMux
	pipe   *listener.Pipe
	log    strings.Builder

	mu     sync.Mutex
	users  map[string]access.Identity // by token
	outage error
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{t: t, daemon: http.NewServeMux(), pipe: listener.NewPipe(), users: map[string]access.Identity{}}
	f.daemon.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.47") })
	f.daemon.HandleFunc("GET /shoal/v1/whoami", f.whoami)
	f.Server = newServer(Config{
		Login: TokenLogin{Dial: f.pipe.Dial}, Log: slog.New(slog.NewTextHandler(&f.log, nil)),
		KnownHost: func(name string) bool { return name == "ui.example.com" },
	}, fakePages{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = listener.Serve(t.Context(), f.pipe, f.daemon, nil) })
	t.Cleanup(func() {
		f.sessions.close()
		serving.Wait()
	})
	return f
}

func (f *fixture) whoami(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	user, ok := f.users[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]
	switch {
	case f.outage != nil:
		httperr.Write(w, f.outage)
	case !ok:
		httperr.Write(w, errdefs.ErrUnauthenticated)
	default:
		_ = json.NewEncoder(w).Encode(user)
	}
}

func (f *fixture) setOutage(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.outage = err
}

// wellFormedToken has the format that the client accepts.
func wellFormedToken(n int) string { return fmt.Sprintf("SHMUSR-1-%050d-%025d", 0, n) }

func (f *fixture) createToken(user access.Identity) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	token := wellFormedToken(len(f.users) + 1)
	f.users[token] = user
	return token
}

func (f *fixture) revoke(token string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.users, token)
}

// request has a form as its body, and headers as pairs of names and values.
func request(method, target string, form url.Values, headers ...string) *http.Request {
	if strings.HasPrefix(target, "/") {
		target = origin + target
	}
	r := httptest.NewRequest(method, target, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return r
}

func loginRequest(token string, headers ...string) *http.Request {
	return request(http.MethodPost, "/login", url.Values{"token": {token}}, headers...)
}

// send sends a request, with the cookie of a session unless that is nil.
func (f *fixture) send(user *session, r *http.Request) *httptest.ResponseRecorder {
	if user != nil {
		r.AddCookie(sessionCookie(r, user.id))
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return w
}

func (f *fixture) sessionFrom(w *httptest.ResponseRecorder) *session {
	f.t.Helper()
	cookie, err := http.ParseSetCookie(w.Header().Get("Set-Cookie"))
	if err != nil || w.Code != http.StatusSeeOther {
		f.t.Fatalf("login: status %d, %v: %s", w.Code, err, w.Body)
	}
	return f.sessions.find(cookie.Value)
}

func (f *fixture) logIn(token string) *session {
	f.t.Helper()
	return f.sessionFrom(f.send(nil, loginRequest(token)))
}

func (f *fixture) newUser(name string) *session {
	f.t.Helper()
	return f.logIn(f.createToken(access.Identity{Name: name}))
}

func (f *fixture) loggedIn(user *session) bool {
	return f.send(user, request(http.MethodGet, "/", nil)).Code == http.StatusOK
}

// listen serves the dashboard, and returns a client with a session's cookie. stop waits for Serve.
func (f *fixture) listen(user *session) (browser *http.Client, stop func()) {
	pipe := listener.NewPipe()
	ctx, cancel := context.WithCancel(f.t.Context())
	var serving sync.WaitGroup
	serving.Go(func() { _ = f.Serve(ctx, pipe) })
	stop = func() { cancel(); serving.Wait() }
	f.t.Cleanup(stop)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return pipe.Dial(ctx, "", "") }
	return &http.Client{Transport: &http.Transport{DialContext: dial}, Jar: oneCookie{user.id}}, stop
}

type oneCookie struct{ id string }

func (oneCookie) SetCookies(*url.URL, []*http.Cookie) {}

func (c oneCookie) Cookies(*url.URL) []*http.Cookie {
	return []*http.Cookie{{Name: "shoal-session", Value: c.id}}
}

func expect(t *testing.T, w *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("got %d %q, want %d with %q", w.Code, w.Body, status, text)
	}
}
