//go:build docker

package image

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestImages runs its scenarios on a manager and two workers.
func TestImages(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	s.Alone(t, "Transfer", func(t *testing.T, s *harness.Site) { transferFrom(t, s, s.Host(1)) })
	s.Alone(t, "LoadedByHand", loadedByHand)
	s.Alone(t, "ChangedLayers", changedLayers)
	s.Alone(t, "Dockerfiles", dockerfiles)
	s.Alone(t, "Uploads", uploads)
	s.Alone(t, "LastCopy", lastCopy)
	s.Alone(t, "PrivateRegistry", privateRegistry)
	s.Alone(t, "Previews", previewsLeaveNothing)
}

// transferFrom builds an image on a manager, and runs it on all nodes without a registry.
func transferFrom(t *testing.T, s *harness.Site, h *lab.Host) {
	name := "built-on-" + h.Name
	harness.Post(t, s.API[h], "/services/create", buildOn(t, s, h, name, 1<<10))
	s.Converged(t, h, name, len(s.Hosts()))
}

// loadedByHand has a worker run three versions of an image that only the manager's engine has. Before that, only another
// worker has it, which is not enough while Docker Hub does not respond.
func loadedByHand(t *testing.T, s *harness.Site) {
	manager, worker := s.Host(1), s.Host(2)
	build := func(h *lab.Host, version string) {
		dockerfile := "FROM " + harness.Image + "\nLABEL version=" + version
		_, err := h.RunInput(t.Context(), dockerfile, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+h.DockerSocket(), "build", "-t", "by-hand", "-")
		harness.Must(t, err)
	}
	onWorker := " --constraint node.hostname==" + worker.Name + " by-hand"
	build(s.Host(3), "stray")
	harness.Shoal(t, manager, strings.Fields("service create -d --name refused"+onWorker)...)
	harness.AwaitOutput(t, manager, "service ps --no-trunc refused", "was loaded on worker "+s.Host(3).Name)
	harness.Shoal(t, manager, "service", "rm", "refused")
	file := filepath.Join(t.TempDir(), "compose.yaml")
	harness.Must(t, os.WriteFile(file, []byte("services: {app: {image: by-hand, pull_policy: always, deploy: "+
		"{update_config: {monitor: 100ms}, placement: {constraints: [node.hostname=="+worker.Name+"]}}}}"), 0o600))
	deploy := "deploy -c " + file + " loaded"
	for _, step := range [][2]string{{"first", deploy}, {"second", "service update --force loaded_app"}, {"third", deploy}} {
		version, command := step[0], step[1]
		build(manager, version)
		harness.Shoal(t, manager, strings.Fields(command)...)
		id := s.Converged(t, manager, "loaded_app", 1)[0].Status.ContainerStatus.ContainerID
		if got := harness.Docker(t, manager, "inspect", "-f", "{{.Config.Labels.version}}", id); got != version {
			t.Errorf("the worker runs the %s version, want the %s", got, version)
		}
	}
	harness.Contains(t, harness.Shoal(t, manager, strings.Fields(deploy)...), "no changes")
	harness.Shoal(t, manager, "stack", "rm", "loaded")
}

// lastCopy drains the only node that has a built image, and follows the advice of the warning.
func lastCopy(t *testing.T, s *harness.Site) {
	builder, dir := s.Host(1), t.TempDir()
	harness.Post(t, s.API[builder], "/services/create", buildOn(t, s, builder, "idle", 1<<10, "node.hostname==none"))
	defer harness.Shoal(t, builder, "node", "activate", builder.Name)
	const drain = "shoal node drain --with-data h1"
	user := harness.User{Host: builder, Dir: dir}
	warning := user.Expect(t, drain, 0, "for new tasks of idle")
	advice := regexp.MustCompile(`'docker ([^']+)' on h1, and 'docker ([^']+)'`).FindStringSubmatch(warning)
	if advice == nil {
		t.Fatalf("no advice in:\n%s", warning)
	}
	for i, h := range s.Hosts()[:2] {
		harness.OnHost(t, h, "cd %s && docker -H unix://%s %s", dir, h.DockerSocket(), advice[i+1])
	}
	out := user.Expect(t, drain, 0)
	if strings.Contains(out, "built images") {
		t.Errorf("with a copy on another node:\n%s", out)
	}
}
