package node

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/net/wire"
	"shoal/manager/remote/relay"
	"shoal/node/engineproxy"
	"shoal/node/statedir"
)

// nodeWithEngine returns a node in no cluster whose engine is the handler.
func nodeWithEngine(t *testing.T, engine http.HandlerFunc) *Node {
	t.Helper()
	n := testNode(t)
	l, err := net.Listen("unix", n.cfg.engineSocket())
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: engine, ReadHeaderTimeout: time.Minute}}
	server.Start()
	t.Cleanup(server.Close)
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
		engine, advertised engineproxy.VersionRange
	}{
		{engineproxy.VersionRange{Min: "1.12", Max: "1.41"}, engineproxy.VersionRange{Min: "1.24", Max: "1.41"}},
		{engineproxy.VersionRange{Min: "1.44", Max: "1.52"}, engineproxy.VersionRange{Min: "1.44", Max: "1.51"}},
		{engineproxy.VersionRange{Min: "1.40", Max: "1.56"}, engineproxy.VersionRange{Min: "1.40", Max: "1.51"}},
	} {
		n := nodeWithEngine(t, func(w http.ResponseWriter, _ *http.Request) { wire.WriteJSON(w, c.engine) })
		for _, h := range []http.HandlerFunc{n.engine.Version, n.shoalVersion} {
			var got engineproxy.VersionRange
			if err := json.Unmarshal([]byte(responseTo(t, h, "/version")), &got); err != nil || got != c.advertised {
				t.Errorf("engine %v: advertised %v, %v; want %v", c.engine, got, err, c.advertised)
			}
		}
	}
}

func TestEventsKeepTheirLegacyFields(t *testing.T) {
	const event = `{"status":"start","Actor":{"Attributes":{"` + engineproxy.LabelAttachment + `":"a1"}}}`
	for version, path := range map[string]string{"1.41": "/events", "1.56": "/v1.51/events"} {
		n := nodeWithEngine(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/version":
				wire.WriteJSON(w, engineproxy.VersionRange{Max: version})
			case path:
				_, _ = io.WriteString(w, event)
			}
		})
		merged := func(w http.ResponseWriter, r *http.Request) {
			if err := n.engine.Events(r.Context(), "", func() {}, json.NewEncoder(w).Encode); err != nil {
				t.Error(err)
			}
		}
		for name, got := range map[string]string{
			"worker":  responseTo(t, n.events, "/events"),
			"manager": responseTo(t, merged, "/events"),
			"relayed": responseTo(t, newMember(n, &statedir.Record{}, nil).engineDoor().ServeHTTP, relay.Path+"/events"),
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
	if got := responseTo(t, n.engine.Version, "/version"); !strings.Contains(got, `"Details":{"ApiVersion":"1.51","MinAPIVersion":"1.40","Os":"linux"}`) {
		t.Errorf("got %s", got)
	}
}
