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
	return SampleRoutes(t.Context(), dial, netip.MustParseAddr("192.0.2.1"), check)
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
