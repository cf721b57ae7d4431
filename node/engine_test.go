package node

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/manager/relay"
)

// nodeWithEngine returns a node in no cluster whose engine is the handler.
func nodeWithEngine(t *testing.T, engine http.HandlerFunc) *Node {
	t.Helper()
	server := httptest.NewServer(engine)
	t.Cleanup(server.Close)
	n := testNode(t)
	n.engine = newEngineProxy(n.cfg)
	n.engine.transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}
	t.Cleanup(n.engine.close)
	return n
}

func responseTo(t *testing.T, h http.HandlerFunc, path string) string {
	t.Helper()
	w := httptest.NewRecorder()
	h(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	return strings.TrimSpace(w.Body.String())
}

func TestAPIVersionsFollowTheEngine(t *testing.T) {
	for _, c := range []struct {
		engine, advertised versionRange
		connect            string
	}{
		{versionRange{"1.12", "1.41"}, versionRange{"1.24", "1.41"}, "/v1.41"},
		{versionRange{"1.44", "1.52"}, versionRange{"1.44", "1.51"}, "/v1.41"},
		{versionRange{"1.40", "1.56"}, versionRange{"1.40", "1.51"}, "/v1.54"},
	} {
		n := nodeWithEngine(t, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, c.engine) })
		for _, h := range []http.HandlerFunc{n.version, n.shoalVersion} {
			var got versionRange
			if err := json.Unmarshal([]byte(responseTo(t, h, "/version")), &got); err != nil || got != c.advertised {
				t.Errorf("engine %v: advertised %v, %v; want %v", c.engine, got, err, c.advertised)
			}
		}
		r := withOriginal(httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil), "/v1.41/networks/front/connect")
		if got := n.engine.connectPath(r, "e1"); got != c.connect+"/networks/e1/connect" {
			t.Errorf("engine %v: connects at %s, want %s", c.engine, got, c.connect)
		}
	}
}

func TestEventsKeepTheirLegacyFields(t *testing.T) {
	const event = `{"status":"start","Actor":{"Attributes":{"` + labelAttachment + `":"a1"}}}`
	for version, path := range map[string]string{"1.41": "/events", "1.56": "/v1.51/events"} {
		n := nodeWithEngine(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/version":
				writeJSON(w, versionRange{Max: version})
			case path:
				_, _ = io.WriteString(w, event)
			}
		})
		merged := func(w http.ResponseWriter, r *http.Request) {
			if err := n.engine.events(r.Context(), "", json.NewEncoder(w).Encode); err != nil {
				t.Error(err)
			}
		}
		for name, got := range map[string]string{
			"worker":  responseTo(t, n.events, "/events"),
			"manager": responseTo(t, merged, "/events"),
			"relayed": responseTo(t, newMember(n, &record{}, nil).engineDoor().ServeHTTP, relay.Path+"/events"),
		} {
			if got != event {
				t.Errorf("%s, API %s: got %q", name, version, got)
			}
		}
	}
}

func TestEngineComponentShowsTheSupportedVersions(t *testing.T) {
	n := nodeWithEngine(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"ApiVersion":"1.56","MinAPIVersion":"1.40","Components":[{"Name":"Engine","Details":{"ApiVersion":"1.56","Os":"linux"}}]}`)
	})
	if got := responseTo(t, n.version, "/version"); !strings.Contains(got, `"Details":{"ApiVersion":"1.51","MinAPIVersion":"1.40","Os":"linux"}`) {
		t.Errorf("got %s", got)
	}
}
