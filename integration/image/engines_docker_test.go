//go:build docker

package image

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// hubMirror stands in for Docker Hub on the first host.
const hubMirror = "127.0.0.1:5001"

// TestEngineDifferences runs what depends on the engine's version or image store
// on three managers that differ in both.
func TestEngineDifferences(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3, lab.HostConfig{
		Engine: "newest", ContainerdStore: true,
		// The proxy also catches the engine's fallback from the mirror to the real Hub.
		EngineArgs: []string{"--registry-mirror=http://" + hubMirror, "--https-proxy=http://" + hubMirror, "--no-proxy=0.0.0.0/0"},
	}, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "newest"})
	t.Run("ContainerNetworks", func(t *testing.T) { containersShowClusterNetworks(t, s) })
	t.Run("Events", func(t *testing.T) { eventsKeepLegacyFields(t, s) })
	t.Run("Transfer", func(t *testing.T) {
		for _, h := range s.Hosts() {
			transferFrom(t, s, h)
		}
	})
	t.Run("Layers", func(t *testing.T) {
		for i, h := range s.Hosts() {
			next := s.Host(1 + (i+1)%3)
			t.Logf("built on %s: a node received %d bytes", h.Name, changedLayersFrom(t, s, h).received)
			t.Logf("uploaded from %s to %s: %d bytes", h.Name, next.Name, uploadsFrom(t, s, h, next).sent)
		}
	})
	t.Run("Push", func(t *testing.T) { buildAndPush(t, s) })
	t.Run("LocalNames", func(t *testing.T) { localNamesAreNotPulled(t, s) })
}

func TestLayersOnTheContainerdStore(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "newest", ContainerdStore: true})
	s.Alone(t, "ChangedLayers", changedLayers)
	s.Alone(t, "Uploads", uploads)
	s.Alone(t, "Dockerfiles", dockerfiles)
	s.Alone(t, "Bases", func(t *testing.T, s *harness.Site) {
		registry := harness.NewRegistrySite(t, s)
		registry.Login(t, harness.RegPassword)
		keptBases(t, registry)
	})
	s.Alone(t, "Previews", previewsLeaveNothing)
}

func containersShowClusterNetworks(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	id := harness.Docker(t, h, "network", "create", "-d", "overlay", "--attachable", "front")
	harness.Docker(t, h, "service", "create", "-d", "--no-resolve-image", "--name", "shown", "--mode", "global", "--network", "front", harness.Image)
	const format = "{{range $name, $n := .NetworkSettings.Networks}}{{$name}}={{$n.NetworkID}} {{end}}"
	for _, task := range s.Converged(t, h, "shown", 3) {
		if got := harness.Docker(t, h, "container", "inspect", "-f", format, task.Status.ContainerStatus.ContainerID); got != "front="+id {
			t.Errorf("container on node %s has networks %q, want front=%s", task.NodeID, got, id)
		}
	}
	for _, h := range s.Hosts() {
		for filter, want := range map[string]string{id: "front", "front": "front", "shoal_gw": ""} {
			if got := harness.Docker(t, h, "ps", "--filter", "network="+filter, "--format", "{{.Networks}}"); got != want {
				t.Errorf("%s, filter %s: got %q, want %q", h.Name, filter, got, want)
			}
		}
	}
	harness.Docker(t, h, "run", "-d", "--name", "late", harness.Image)
	harness.Docker(t, h, "network", "connect", "front", "late")
	addr := harness.Docker(t, h, "inspect", "-f", "{{.NetworkSettings.Networks.front.IPAddress}}", "late")
	harness.WaitFor(t, "the connected container to answer another node", func() (string, bool) {
		out, err := s.Exec(t, s.Host(2), "shown", "get", "http://"+net.JoinHostPort(addr, "8080"))
		return fmt.Sprint(out, err), err == nil
	})
}

func eventsKeepLegacyFields(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	harness.Docker(t, h, "service", "create", "-d", "--no-resolve-image", "--name", "watched", "--constraint", "node.hostname=="+h.Name, harness.Image)
	id := s.Converged(t, h, "watched", 1)[0].Status.ContainerStatus.ContainerID
	for _, via := range s.Hosts() {
		got := harness.Docker(t, via, "events", "--since", "1", "--until", strconv.FormatInt(time.Now().Unix()+1, 10), "--format", "{{json .}}")
		if want := `"status":"start","id":"` + id + `","from":"` + harness.Image; !strings.Contains(got, want) {
			t.Errorf("events on %s lack %s", via.Name, want)
		}
	}
}

func buildAndPush(t *testing.T, cluster *harness.Site) {
	s, dir := harness.NewRegistrySite(t, cluster), t.TempDir()
	s.Login(t, harness.RegPassword)
	file := filepath.Join(dir, "compose.yaml")
	harness.Must(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM "+harness.Image+"\nLABEL pushed=yes\n"), 0o600))
	harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, "services: {web: {build: ., image: %q, deploy: {mode: global}}}", s.Repo), 0o600))
	_, err := s.ShoalAs(t, "stack", "deploy", "-q", "--with-registry-auth", "-c", file, "pushed")
	harness.Must(t, err)
	if got := s.Converged(t, s.Host(1), "pushed_web", 3)[0].Spec.ContainerSpec.Image; !strings.Contains(got, "@sha256:") {
		t.Errorf("image %s is not pinned", got)
	}
}

func localNamesAreNotPulled(t *testing.T, s *harness.Site) {
	h, dir := s.Host(1), t.TempDir()
	config := filepath.Join(dir, "config.yml")
	harness.Must(t, os.WriteFile(config, fmt.Appendf(nil, "{version: 0.1, storage: {inmemory: {}}, http: {addr: %q}}", hubMirror), 0o600))
	_, err := h.Start(t.Context(), "hub", "docker-registry", "serve", config)
	harness.Must(t, err)
	build := func(name, origin string) {
		_, err := h.RunInput(t.Context(), "FROM "+harness.Image+"\nLABEL origin="+origin, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+h.DockerSocket(), "build", "-t", name, "-")
		harness.Must(t, err)
	}
	publish := func(name, origin string) {
		build(hubMirror+"/library/"+name, origin)
		harness.WaitFor(t, "the push", func() (string, bool) {
			out, err := h.Docker(t.Context(), "push", hubMirror+"/library/"+name)
			return fmt.Sprint(out, err), err == nil
		})
	}
	publish("mine", "stranger")
	build("mine", "local")
	publish("theirs", "old")
	harness.Docker(t, h, "pull", "theirs")
	publish("theirs", "new")
	// The miss comes first: it must not stop the next image from being pulled.
	for _, c := range [][2]string{{"mine", "local"}, {"theirs", "new"}} {
		name, want := c[0], c[1]
		for _, unpinned := range []string{"true", "false"} {
			service := name + "-" + unpinned
			harness.Docker(t, h, "service", "create", "-d", "--no-resolve-image="+unpinned, "--name", service, "--constraint", "node.hostname=="+h.Name, name)
			id := s.Converged(t, h, service, 1)[0].Status.ContainerStatus.ContainerID
			if got := harness.Docker(t, h, "inspect", "-f", "{{.Config.Labels.origin}}", id); got != want {
				t.Errorf("service %s runs the %s image, want %s", service, got, want)
			}
		}
	}
}
