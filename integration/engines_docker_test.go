//go:build docker

package integration

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

// hubMirror stands in for Docker Hub on the first host.
const hubMirror = "127.0.0.1:5001"

// TestEngineDifferences runs what depends on the engine's version or image store
// on three managers that differ in both. SHOAL_LAB_ENGINE selects the first engine.
func TestEngineDifferences(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 3, 3, lab.HostConfig{
		Engine: cmp.Or(os.Getenv("SHOAL_LAB_ENGINE"), "newest"), ContainerdStore: true,
		// The proxy also catches the engine's fallback from the mirror to the real Hub.
		EngineArgs: []string{"--registry-mirror=http://" + hubMirror, "--https-proxy=http://" + hubMirror, "--no-proxy=0.0.0.0/0"},
	}, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "28"})
	t.Run("ContainerNetworks", func(t *testing.T) { containersShowClusterNetworks(t, s) })
	t.Run("Events", func(t *testing.T) { eventsKeepLegacyFields(t, s) })
	t.Run("Transfer", func(t *testing.T) {
		for _, h := range s.Hosts() {
			name := "built-on-" + h.Name
			post(t, s.shoal[h], "/services/create", s.buildOn(t, h, name, 1<<10))
			s.converged(t, h, name, 3)
		}
	})
	t.Run("Push", func(t *testing.T) { buildAndPush(t, s) })
	t.Run("LocalNames", func(t *testing.T) { localNamesAreNotPulled(t, s) })
}

func containersShowClusterNetworks(t *testing.T, s *site) {
	h := s.Host(1)
	id := docker(t, h, "network", "create", "-d", "overlay", "--attachable", "front")
	docker(t, h, "service", "create", "-d", "--no-resolve-image", "--name", "shown", "--mode", "global", "--network", "front", image)
	const format = "{{range $name, $n := .NetworkSettings.Networks}}{{$name}}={{$n.NetworkID}} {{end}}"
	for _, task := range s.converged(t, h, "shown", 3) {
		if got := docker(t, h, "container", "inspect", "-f", format, task.Status.ContainerStatus.ContainerID); got != "front="+id {
			t.Errorf("container on node %s has networks %q, want front=%s", task.NodeID, got, id)
		}
	}
	for _, h := range s.Hosts() {
		for filter, want := range map[string]string{id: "front", "front": "front", "shoal_gw": ""} {
			if got := docker(t, h, "ps", "--filter", "network="+filter, "--format", "{{.Networks}}"); got != want {
				t.Errorf("%s, filter %s: got %q, want %q", h.Name, filter, got, want)
			}
		}
	}
	docker(t, h, "run", "-d", "--name", "late", image)
	docker(t, h, "network", "connect", "front", "late")
	addr := docker(t, h, "inspect", "-f", "{{.NetworkSettings.Networks.front.IPAddress}}", "late")
	waitFor(t, "the connected container to answer another node", func() (string, bool) {
		out, err := s.in(t, s.Host(2), "shown", "get", "http://"+net.JoinHostPort(addr, "8080"))
		return fmt.Sprint(out, err), err == nil
	})
}

func eventsKeepLegacyFields(t *testing.T, s *site) {
	h := s.Host(1)
	docker(t, h, "service", "create", "-d", "--no-resolve-image", "--name", "watched", "--constraint", "node.hostname=="+h.Name, image)
	id := s.converged(t, h, "watched", 1)[0].Status.ContainerStatus.ContainerID
	for _, via := range s.Hosts() {
		got := docker(t, via, "events", "--since", "1", "--until", strconv.FormatInt(time.Now().Unix()+1, 10), "--format", "{{json .}}")
		if want := `"status":"start","id":"` + id + `","from":"` + image; !strings.Contains(got, want) {
			t.Errorf("events on %s lack %s", via.Name, want)
		}
	}
}

func buildAndPush(t *testing.T, cluster *site) {
	s, dir := newRegistrySite(t, cluster), t.TempDir()
	s.login(t, regPassword)
	file := filepath.Join(dir, "compose.yaml")
	ok(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM "+image+"\nLABEL pushed=yes\n"), 0o600))
	ok(t, os.WriteFile(file, fmt.Appendf(nil, "services: {web: {build: ., image: %q, deploy: {mode: global}}}", s.repo), 0o600))
	_, err := s.shoalAs(t, "stack", "deploy", "-q", "--with-registry-auth", "-c", file, "pushed")
	ok(t, err)
	if got := s.converged(t, s.Host(1), "pushed_web", 3)[0].Spec.ContainerSpec.Image; !strings.Contains(got, "@sha256:") {
		t.Errorf("image %s is not pinned", got)
	}
}

func localNamesAreNotPulled(t *testing.T, s *site) {
	h, dir := s.Host(1), t.TempDir()
	config := filepath.Join(dir, "config.yml")
	ok(t, os.WriteFile(config, fmt.Appendf(nil, "{version: 0.1, storage: {inmemory: {}}, http: {addr: %q}}", hubMirror), 0o600))
	_, err := h.Start(t.Context(), "hub", "docker-registry", "serve", config)
	ok(t, err)
	build := func(name, origin string) {
		_, err := h.RunInput(t.Context(), "FROM "+image+"\nLABEL origin="+origin, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+h.DockerSocket(), "build", "-t", name, "-")
		ok(t, err)
	}
	publish := func(name, origin string) {
		build(hubMirror+"/library/"+name, origin)
		waitFor(t, "the push", func() (string, bool) {
			out, err := h.Docker(t.Context(), "push", hubMirror+"/library/"+name)
			return fmt.Sprint(out, err), err == nil
		})
	}
	publish("mine", "stranger")
	build("mine", "local")
	publish("theirs", "old")
	docker(t, h, "pull", "theirs")
	publish("theirs", "new")
	// The miss comes first: it must not stop the next image from being pulled.
	for _, c := range [][2]string{{"mine", "local"}, {"theirs", "new"}} {
		name, want := c[0], c[1]
		for _, unpinned := range []string{"true", "false"} {
			service := name + "-" + unpinned
			docker(t, h, "service", "create", "-d", "--no-resolve-image="+unpinned, "--name", service, "--constraint", "node.hostname=="+h.Name, name)
			id := s.converged(t, h, service, 1)[0].Status.ContainerStatus.ContainerID
			if got := docker(t, h, "inspect", "-f", "{{.Config.Labels.origin}}", id); got != want {
				t.Errorf("service %s runs the %s image, want %s", service, got, want)
			}
		}
	}
}
