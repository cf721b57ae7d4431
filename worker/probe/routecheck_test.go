package probe

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

func sample(t *testing.T, server net.Listener, route string) []assignment.Response {
	t.Helper()
	r, err := ingress.Parse(route)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.Addr().String())
	}
	check := assignment.RouteCheck{Requests: assignment.RouteRequests([]ingress.Route{r}), Timeout: time.Minute}
	routes := func(string) []ingress.Route { return []ingress.Route{r, {Path: "/app/sso"}} }
	return RouteClient{Dial: dial, Routes: routes}.Sample(t.Context(), netip.MustParseAddr("192.0.2.1"), check)
}

func TestSample(t *testing.T) {
	var hasFailed atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	mux.HandleFunc("www.a.test/{$}", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/moved", http.RedirectHandler("/", http.StatusFound))
	mux.HandleFunc("/closes", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	mux.HandleFunc("/client", func(w http.ResponseWriter, r *http.Request) {
		if _, err := netip.ParseAddr(r.Header.Get("X-Forwarded-For")); err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	mux.HandleFunc("/short", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "10") })
	mux.HandleFunc("/once", func(w http.ResponseWriter, _ *http.Request) {
		if !hasFailed.Swap(true) {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	for route, want := range map[string][]assignment.Response{
		"a.test:80":                   {500},
		"*.a.test:80,tls=off":         {200},
		"www.a.test/api:80,rewrite=/": {200},
		"a.test/moved:80":             {302},
		"a.test/closes:80":            {assignment.NoResponse},
		"a.test/stream:80":            {200},
		"a.test/client:80":            {200},
		"a.test/short:80":             {assignment.TruncatedResponse},
		"a.test/once:80":              {200},
		"a.test:80,method=POST":       nil,
		"a.test:80,port_check=off":    nil,
	} {
		if got := sample(t, server.Listener, route); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", route, got, want)
		}
	}
}

func TestRedirectsAreFollowedWithinTheRoute(t *testing.T) {
	for name, c := range map[string]struct {
		route, location string
		want            assignment.Response
	}{
		"to a page":                   {"a.test/app:80", "/app/page", 200},
		"to an error":                 {"a.test/app:80", "https://a.test/app/broken", 500},
		"behind a rewrite":            {"a.test/shop:80,rewrite=/app", "/shop/broken", 500},
		"to itself":                   {"a.test/app:80", "/app", assignment.RedirectLoop},
		"to itself with plain HTTP":   {"a.test/app:80", "http://a.test/app", assignment.RedirectLoop},
		"to itself with a cookie":     {"a.test/app:80", "/app/session", 200},
		"to HTTPS at a load balancer": {"a.test/app:80,tls=off", "https://a.test/app", 302},
		"to another host":             {"a.test/app:80", "https://b.test/app/broken", 302},
		"to another port":             {"a.test/app:80", "https://a.test:8443/app/broken", 302},
		"out of the route":            {"a.test/app:80", "/application", 302},
		"to another route":            {"a.test/app:80", "/app/sso/login", 302},
	} {
		mux := http.NewServeMux()
		mux.Handle("/", http.RedirectHandler(c.location, http.StatusFound))
		mux.HandleFunc("/app/page", func(http.ResponseWriter, *http.Request) {})
		mux.HandleFunc("/app/broken", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
		mux.HandleFunc("/app/session", func(w http.ResponseWriter, r *http.Request) {
			if _, err := r.Cookie("id"); err != nil {
				w.Header().Set("Set-Cookie", "id=1; Secure")
				http.Redirect(w, r, "/app/session", http.StatusFound)
			}
		})
		server := httptest.NewServer(mux)
		if got := sample(t, server.Listener, c.route); got[0] != c.want {
			t.Errorf("%s: got %d, want %d", name, got[0], c.want)
		}
		server.Close()
	}
}

func TestARequestHasTheHeadersOfAVisitor(t *testing.T) {
	headers := make(chan http.Header, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header }))
	defer server.Close()
	route := ingress.Route{
		Host: "a.test", Path: "/shop", Port: 80, Rewrite: "/",
		ForwardAuth: ingress.AuthService{Service: "sso"}, AuthHeaders: []string{"Remote-User", "Remote-Email"},
	}
	client := RouteClient{Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}}
	client.Get(t.Context(), netip.MustParseAddr("192.0.2.1"), assignment.RouteRequests([]ingress.Route{route})[0])
	got := <-headers
	for name, want := range map[string]string{
		"Remote-User": "shoal-port-check", "Remote-Email": "shoal-port-check@shoal.invalid", "X-Forwarded-Prefix": "/shop",
	} {
		if got.Get(name) != want {
			t.Errorf("%s: got %q, want %q", name, got.Get(name), want)
		}
	}
	if id := got.Get("X-Request-Id"); len(id) != 32 {
		t.Errorf("the request ID is %q", id)
	}
}

func TestOtherProtocolsWork(t *testing.T) {
	encrypted := httptest.NewTLSServer(http.NotFoundHandler())
	defer encrypted.Close()
	listener := httptest.NewUnstartedServer(nil).Listener
	server := grpc.NewServer()
	defer server.Stop()
	go func() { _ = server.Serve(listener) }() // Stop waits for it
	for protocol, l := range map[string]net.Listener{"https": encrypted.Listener, "h2c": listener} {
		if got := sample(t, l, "a.test:80,protocol="+protocol); !got[0].Works() {
			t.Errorf("%s: got %v", protocol, got)
		}
	}
}
