package stack

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/load/build"
	"shoal/cli/load/compose"
	"shoal/internal/net/httperr"
)

// loginDaemon has no builder, and a login for reg.example. It responds about that only at one path.
func loginDaemon(t *testing.T, path, response string) *client.Client {
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/nodes"):
			fmt.Fprint(w, "[]")
		case r.URL.Path == path:
			fmt.Fprint(w, response)
		default:
			httperr.Write(w, errdefs.ErrNotFound)
		}
	}))
	t.Cleanup(daemon.Close)
	api, err := client.New(client.Config{Host: "unix:///test", Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", daemon.Listener.Addr().String())
	}})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func TestABuildThatNeedsALoginOfTheClusterRunsThere(t *testing.T) {
	current := loginDaemon(t, "/shoal/v1/stacks/shop/registries", `["reg.example"]`)
	rights := access.Rights{Role: access.Deployer, Stacks: []string{"shop"}, Grants: []access.Grant{access.Engine}}
	for name, c := range map[string]struct {
		api  *client.Client
		base string
		want bool
	}{
		"a private base":   {current, "reg.example/os", true},
		"a public base":    {current, "os", false},
		"an older manager": {loginDaemon(t, "", ""), "reg.example/os", false},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM "+c.base), 0o600); err != nil {
			t.Fatal(err)
		}
		p := &compose.Project{Builds: []build.Image{{Name: "shop-web", Context: dir, Dockerfile: "Dockerfile"}}}
		p.Name = "shop"
		if got, err := buildsInCluster(t.Context(), c.api, p, rights); got != c.want || err != nil {
			t.Errorf("%s: %t, %v", name, got, err)
		}
	}
}
