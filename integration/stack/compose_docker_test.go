//go:build docker

package stack

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// atOnce is how many stacks are deployed together. More would starve the other tests with their health checks.
const atOnce = 4

// composeFiles deploys the files of ../testdata/compose as they stand, many at
// once, and looks whether the containers are as the file says. Of the applications
// the first is taken; make test-full takes all.
func composeFiles(t *testing.T, s *harness.Site) {
	dir, err := filepath.Abs("../testdata/compose")
	harness.Must(t, err)
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	harness.Must(t, err)
	if !tiertest.Full() {
		files = files[:1]
	}
	spec, err := filepath.Glob(filepath.Join(dir, "spec", "*.yaml"))
	harness.Must(t, err)
	remove := elsewhere(t, s)
	_, privilegedErr := s.Host(1).Docker(t.Context(), "run", "--rm", "--privileged", harness.Image, "/bin/echo")
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, file := range append(files, spec...) {
		g.Go(func() error {
			name := strings.TrimSuffix(filepath.Base(file), ".yaml")
			t.Run(name, func(t *testing.T) {
				content, err := os.ReadFile(file)
				harness.Must(t, err)
				if privilegedErr != nil && strings.Contains(string(content), "privileged: true") {
					t.Skip("this engine cannot run privileged containers here; try ENGINE=newest:", privilegedErr)
				}
				composeFile(t, s, file, name)
			})
			return nil
		})
	}
	harness.Must(t, g.Wait())
	remove()
}

// elsewhere makes what the files call external.
func elsewhere(t *testing.T, s *harness.Site) (remove func()) {
	h1 := s.Host(1)
	value := filepath.Join(t.TempDir(), "value")
	harness.Must(t, os.WriteFile(value, []byte("from elsewhere"), 0o600))
	harness.Docker(t, h1, "network", "create", "--driver", "overlay", "shared")
	harness.Docker(t, h1, "volume", "create", "compose-outside")
	harness.Docker(t, h1, "secret", "create", "shared", value)
	harness.Docker(t, h1, "config", "create", "shared", value)
	return func() {
		for _, kind := range []string{"network", "secret", "config"} {
			harness.Docker(t, h1, kind, "rm", "shared")
		}
	}
}

func composeFile(t *testing.T, s *harness.Site, file, name string) {
	h1, want := s.Host(1), expectations(t, file)
	deploy := []string{"stack", "deploy", "--quiet", "--wait-timeout", "15m", "-c", file}
	if changes := filepath.Join(filepath.Dir(file), "parts", name+".override.yaml"); exists(changes) {
		deploy = append(deploy, "-c", changes)
	}
	waits := slices.ContainsFunc(slices.Collect(maps.Values(want)), func(e expected) bool { return e.Pending != "" })
	if waits {
		deploy = append(deploy, "--detach")
	}
	defer func() {
		if _, err := h1.Shoal(t.Context(), "stack", "rm", "--quiet", name); err != nil {
			t.Error(err)
		}
	}()
	harness.Shoal(t, h1, append(deploy, name)...)
	for service, e := range want {
		if waits && e.Pending == "" {
			s.Converged(t, h1, name+"_"+service, 1)
		}
	}
	all := stackContainers(t, s, name)
	for service := range all {
		if _, known := want[service]; !known {
			t.Errorf("service %s runs: x-expect does not know it", service)
		}
	}
	for service, e := range want {
		e.check(t, s, name, service, all)
	}
	again := slices.DeleteFunc(slices.Clone(deploy), func(arg string) bool { return arg == "--quiet" })
	if out := harness.Shoal(t, h1, append(again, name)...); !strings.HasSuffix(out, "no changes") {
		t.Errorf("deployed again: %s", out)
	}
	for service, e := range want {
		if e.Keeps != "" {
			e.outlives(t, s, append(deploy, name), service)
		}
	}
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// outlives leaves something in the service's directory, looks for it where others
// share that, and once more when a change of the service has replaced its task.
func (e expected) outlives(t *testing.T, s *harness.Site, deploy []string, service string) {
	stack := deploy[len(deploy)-1]
	const text = "by the one before"
	all := stackContainers(t, s, stack)
	before := running(all[service])[0]
	_, err := before.host.RunInput(t.Context(), text, "tee", before.left(e.Keeps))
	harness.Must(t, err)
	for other, dir := range e.Shares {
		for _, c := range running(all[other]) {
			if got, err := c.host.Run(t.Context(), "cat", c.left(dir)); got != text {
				t.Errorf("%s on %s does not see what %s on %s has written: %v", c.Name, c.host.Name, before.Name, before.host.Name, err)
			}
		}
	}
	change := filepath.Join(t.TempDir(), "change.yaml")
	harness.Must(t, os.WriteFile(change, fmt.Appendf(nil, "services: {%s: {labels: {changed: 'yes'}}}\n", service), 0o600))
	harness.Shoal(t, s.Host(1), append(slices.Clone(deploy[:len(deploy)-1]), "-c", change, stack)...)
	after := running(stackContainers(t, s, stack)[service])[0]
	got, err := after.host.Run(t.Context(), "cat", after.left(e.Keeps))
	if before.ID == after.ID || got != text {
		t.Errorf("%s was replaced by %s, which has %q in %s, %v", before.Name, after.Name, got, e.Keeps, err)
	}
}

// nothingKnown looks for what is left when all stacks have been removed.
func nothingKnown(t *testing.T, s *harness.Site) {
	t.Helper()
	for _, kind := range []string{"service", "secret", "config"} {
		if left := harness.Docker(t, s.Host(1), kind, "ls", "--quiet"); left != "" {
			t.Errorf("left in the cluster: %s %s", kind, left)
		}
	}
	for _, h := range s.Hosts() {
		containers, err := h.Docker(t.Context(), "ps", "--all", "--format", "{{.Names}}")
		harness.Must(t, err)
		networks, err := h.Docker(t.Context(), "network", "ls", "--format", "{{.Name}}", "--filter", "type=custom")
		harness.Must(t, err)
		if containers != "" || strings.TrimSpace(networks) != "shoal_gw" {
			t.Errorf("left on %s: containers %q, networks %q", h.Name, containers, networks)
		}
	}
}
