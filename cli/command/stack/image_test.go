package stack

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/internal/docker/pin"
	"shoal/internal/net/httperr"
)

// resolveAll resolves two services with the image web:1 against a daemon whose lookups fail, and returns the warnings.
func resolveAll(t *testing.T, when, running string, errLookup error) (string, error) {
	t.Helper()
	service := func(name, image string) (s stackspec.Service) {
		s.Name = name
		s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: image}
		return s
	}
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/services") {
			fmt.Fprint(w, "[]")
			return
		}
		httperr.Write(w, errLookup)
	}))
	defer daemon.Close()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", daemon.Listener.Addr().String())
	}
	api, err := client.New(client.Config{Host: "unix:///test", Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	var warnings strings.Builder
	spec := stackspec.Spec{Services: []stackspec.Service{service("shop_a", "web:1"), service("shop_b", "web:1")}}
	err = resolveImages(t.Context(), &command.Shell{Err: &warnings}, api, &imageFlags{resolve: when}, "shop", &spec, nil,
		service("shop_a", running), service("shop_b", running))
	return warnings.String(), err
}

func TestATagThatCannotBeCheckedFailsADeploy(t *testing.T) {
	pinned := "web:1@sha256:" + strings.Repeat("b", 64)
	denied := errdefs.ErrUnauthenticated.WithMessage("unauthorized: authentication required")
	refused := pin.MarkRefusedLogin(denied)
	for name, tt := range map[string]struct {
		when, running string
		lookup        error
		fails         bool
	}{
		"refused login":                {"always", pinned, refused, true},
		"no login":                     {"always", pinned, denied, true},
		"rate limit":                   {"always", pinned, pin.MarkRefusedLogin(errors.New("toomanyrequests: access denied")), true},
		"outage":                       {"always", pinned, pin.MarkRefusedLogin(errors.New("no route to host")), true},
		"no lookup":                    {"changed", pinned, refused, false},
		"image that is in no registry": {"always", "web:1", refused, false},
	} {
		if _, err := resolveAll(t, tt.when, tt.running, tt.lookup); (err != nil) != tt.fails {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAnImageGetsOneWarning(t *testing.T) {
	warnings, err := resolveAll(t, "always", "web:0", errors.New("no route to host"))
	if err != nil || warnings != pin.Warning("web:1")+"\n" {
		t.Errorf("got %q, %v", warnings, err)
	}
}

func TestMissingCredentialsGetOneWarningPerRegistry(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	var warnings strings.Builder
	logins := loginCache{}
	for _, image := range []string{"a.example/web:1", "a.example/db:1", "b.example/web:1"} {
		if _, err := logins.authFor(&command.Shell{Err: &warnings}, image); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Count(warnings.String(), "no credentials") != 2 {
		t.Errorf("got %q", warnings.String())
	}
}
