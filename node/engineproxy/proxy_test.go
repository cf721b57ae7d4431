package engineproxy

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/net/wire"
)

// proxyFor returns a proxy whose engine is the handler.
func proxyFor(t *testing.T, engine http.HandlerFunc) *Proxy {
	t.Helper()
	server := httptest.NewServer(engine)
	t.Cleanup(server.Close)
	e := New("", slog.New(slog.DiscardHandler))
	e.transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}
	t.Cleanup(e.Close)
	return e
}

func TestConnectPathFollowsTheEngine(t *testing.T) {
	for version, want := range map[string]string{"1.41": "/v1.41", "1.52": "/v1.41", "1.56": "/v1.54"} {
		e := proxyFor(t, func(w http.ResponseWriter, _ *http.Request) { wire.WriteJSON(w, VersionRange{Max: version}) })
		r := WithOriginal(httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil), "/v1.41/networks/front/connect")
		if got := e.connectPath(r, "e1"); got != want+"/networks/e1/connect" {
			t.Errorf("engine %s: connects at %s, want %s", version, got, want)
		}
	}
}

func responseTo(t *testing.T, h http.HandlerFunc, path string) string {
	t.Helper()
	w := httptest.NewRecorder()
	h(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	return strings.TrimSpace(w.Body.String())
}
