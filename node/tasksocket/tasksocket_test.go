package tasksocket

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// newServer returns a server whose API accepts every request.
func newServer(t *testing.T) *Server {
	dir := t.TempDir()
	cfg := Config{
		Socket: filepath.Join(dir, "s.sock"), EngineSocket: filepath.Join(dir, "e.sock"), Log: slog.New(slog.DiscardHandler),
		API: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "null\n") }),
	}
	for path, mode := range map[string]os.FileMode{cfg.Socket: 0o600, cfg.EngineSocket: 0o660} {
		if err := os.WriteFile(path, nil, 0); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	s := New(cfg)
	t.Cleanup(s.Close)
	return s
}

func status(t *testing.T, socket, method, path string) int {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}
	r, err := http.NewRequestWithContext(t.Context(), method, "http://docker"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestSubstitute(t *testing.T) {
	s := newServer(t)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(s.cfg.EngineSocket, link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		source   string
		readOnly bool
		want     string
		mode     os.FileMode
	}{
		{"/var/run/docker.sock", false, clusterSocket, 0o660},
		{"/run//docker.sock/", false, clusterSocket, 0o660},
		{link, false, clusterSocket, 0o660},
		{s.cfg.EngineSocket, true, readOnlySocket, 0o666},
		{s.cfg.Socket, false, daemonSocket, 0o600},
		{s.cfg.Socket, true, readOnlySocket, 0o666},
	} {
		got, err := s.Substitute(c.source, c.readOnly)
		if err != nil || got != filepath.Join(s.dir, c.want) {
			t.Fatalf("%+v: %q, %v", c, got, err)
		}
		if info, err := os.Stat(got); err != nil || info.Mode().Perm() != c.mode {
			t.Errorf("%+v: %v, %v", c, info, err)
		}
	}
	for _, source := range []string{"/var/run", "/srv/docker.sock"} {
		if got, err := s.Substitute(source, true); got != "" || err != nil {
			t.Errorf("%s was replaced by %q: %v", source, got, err)
		}
	}
	if info, err := os.Stat(s.dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("other users of the host can reach the sockets: %v, %v", info, err)
	}
}

func TestAccess(t *testing.T) {
	s := newServer(t)
	names := []string{readOnlySocket, clusterSocket, daemonSocket} // by increasing access
	for _, c := range []struct{ method, path, needs string }{
		{"HEAD", "/_ping", readOnlySocket},
		{"GET", "/v1.24/services?filters=%7B%7D", readOnlySocket},
		{"GET", "/v1.41/containers/web/logs", readOnlySocket},
		{"GET", "/images/team/web:1/json", readOnlySocket},
		{"GET", "/images/web:1/get", clusterSocket},
		{"POST", "/v1.41/services/web/update", clusterSocket},
		{"DELETE", "/services/web", clusterSocket},
		{"GET", "/v1.41/swarm", clusterSocket},
		{"GET", "/services/..%2Fswarm", clusterSocket},
		{"GET", "/configs", clusterSocket},
		{"GET", "/containers/db/top?ps_args=e", clusterSocket},
		{"GET", "/containers/db/archive?path=/run/secrets", clusterSocket},
		{"GET", "/containers/db/export", clusterSocket},
		{"GET", "/containers/db/attach/ws", clusterSocket},
		{"GET", "/shoal/v1/backup", daemonSocket},
		{"GET", "/v1.41/shoal/v1/backup/key", daemonSocket},
		{"GET", "/shoal/v1/releases/shop/lookup", daemonSocket},
		{"GET", "/shoal/v1/debug/heap", daemonSocket},
	} {
		want := http.StatusForbidden
		for _, name := range names {
			if name == c.needs {
				want = http.StatusOK
			}
			if err := s.serve(name); err != nil {
				t.Fatal(err)
			}
			if got := status(t, filepath.Join(s.dir, name), c.method, c.path); got != want {
				t.Errorf("%s %s on %s: %d, want %d", c.method, c.path, name, got, want)
			}
		}
	}
}

func TestLocalEvents(t *testing.T) {
	s := newServer(t)
	s.cfg.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if LocalEvents(r.Context()) {
			w.WriteHeader(http.StatusNoContent)
		}
	})
	for name, want := range map[string]bool{clusterSocket: true, readOnlySocket: true, daemonSocket: false} {
		must(t, s.serve(name))
		if got := status(t, filepath.Join(s.dir, name), http.MethodGet, "/events") == http.StatusNoContent; got != want {
			t.Errorf("%s: local events %t, want %t", name, got, want)
		}
	}
}
