package prepare

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	docker "github.com/docker/docker/client"

	"shoal/api/client"
	"shoal/api/stackspec"
)

// A service keeps the digest that it runs as long as nobody says otherwise.
func TestResolveImage(t *testing.T) {
	const fakeDigest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	const old = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	for _, tt := range []struct {
		when, running, asked string
		silent               bool // the registry
		want, warning        string
	}{
		{when: "always", running: "nginx:1@" + old, asked: "nginx:1", want: "nginx:1@" + fakeDigest},
		{when: "always", asked: "nginx", want: "nginx:latest@" + fakeDigest},
		{when: "always", running: "nginx:1", asked: "nginx:1", silent: true, want: "nginx:1"},
		{when: "always", running: "nginx:1@" + old, asked: "nginx:2", silent: true, want: "nginx:2", warning: "image nginx:2 could not be accessed"},
		{when: "changed", running: "nginx:1@" + old, asked: "nginx:1", want: "nginx:1@" + old},
		{when: "changed", running: "nginx:2@" + old, asked: "nginx:1", want: "nginx:1@" + fakeDigest},
		{when: "never", running: "nginx:latest@" + old, asked: "nginx", want: "nginx:latest@" + old},
		{when: "never", running: "nginx:1@" + old, asked: "nginx:2", want: "nginx:2"},
	} {
		daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if tt.silent {
				http.Error(w, "no route to host", http.StatusBadRequest)
				return
			}
			fmt.Fprintf(w, `{"Descriptor":{"digest":%q}}`, fakeDigest)
		}))
		api, err := docker.NewClientWithOpts(docker.WithHost("tcp://" + daemon.Listener.Addr().String()))
		if err != nil {
			t.Fatal(err)
		}
		asked := stackspec.Service{}
		asked.Name, asked.TaskTemplate.ContainerSpec = "shop_web", &swarm.ContainerSpec{Image: tt.asked}
		var running swarm.ServiceSpec
		if tt.running != "" {
			running.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: tt.running}
		}
		warning, err := resolveImage(t.Context(), &client.Client{Client: api}, tt.when, &asked, running)
		if err != nil {
			t.Errorf("%+v: %v", tt, err)
		}
		if got := asked.TaskTemplate.ContainerSpec.Image; got != tt.want || (warning == "") != (tt.warning == "") || !strings.Contains(warning, tt.warning) {
			t.Errorf("%+v: got %s, warning %q", tt, got, warning)
		}
		daemon.Close()
	}
}
