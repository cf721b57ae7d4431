package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/route"
	"shoal/manager/authz"
	"shoal/node/engineproxy"
)

func TestANodeWithoutAClusterSaysWhatToDo(t *testing.T) {
	n := testNode(t)
	n.cfg.Engine = "unix:///no/such/docker.sock"
	n.engine = engineproxy.New(n.cfg.engineSocket(), n.cfg.Log)
	defer n.engine.Close()
	for path, want := range map[string]struct {
		status int
		text   string
	}{
		"/shoal/v1/healthz": {200, "ok"},
		"/shoal/v1/livez":   {200, "ok"},
		"/shoal/v1/readyz":  {503, "node: not part of a cluster\n  run `shoal init` to create a cluster or `shoal join` to join one"},
		api.StatusPath:      {200, `"remedy":"start the Docker Engine`},
	} {
		w := httptest.NewRecorder()
		n.api.ServeHTTP(w, httptest.NewRequestWithContext(authz.WithCaller(t.Context(), authz.Caller{Role: route.Local}), "GET", path, nil))
		if w.Code != want.status || !strings.Contains(w.Body.String(), want.text) {
			t.Errorf("%s: %d %s, want %d %s", path, w.Code, w.Body, want.status, want.text)
		}
	}
}

func TestFailureRemedy(t *testing.T) {
	for err, want := range map[error]string{
		errdefs.ErrPermissionDenied: "shoal leave --force",
		errdefs.ErrConflict:         "previous session",
		errdefs.ErrUnavailable:      "retried automatically",
	} {
		if got := failureRemedy(err); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
