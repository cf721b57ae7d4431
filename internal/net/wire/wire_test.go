package wire_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/internal/net/wire"
)

func TestCallsSayTheirVersion(t *testing.T) {
	said := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { said <- r.Header.Get(wire.Header) }))
	defer server.Close()
	transport := &wire.Transport{Transport: &http.Transport{}}
	defer transport.CloseIdleConnections()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if got := <-said; got != wire.Version || len(r.Header) != 0 {
		t.Errorf("the call says %q, the caller's request has %v", got, r.Header)
	}
}

func TestOnlyKnownVersionsAreAnswered(t *testing.T) {
	for version, refused := range map[string]bool{"": false, "1": false, "2": true, "x": true} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set(wire.Header, version)
		if err := wire.Check(r); errdefs.IsNotImplemented(err) != refused {
			t.Errorf("version %q: %v", version, err)
		}
	}
}
