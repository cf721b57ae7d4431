//go:build docker

package chart

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const bundledTemplate = `services:
  web:
    image: {{ .Values.registry }}/offline:web
    pull_policy: always
    deploy: {mode: global}
  prepare:
    image: {{ .Values.registry }}/offline:hook
    command: [sleep, "0"]
    x-hook: {events: [pre-install, test]}
    deploy: {placement: {constraints: [node.role==worker]}}
`

// The bundle is created from a registry, which then stops. No host has the images at the install.
func TestBundleInstallsOffline(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	first, a := s.Host(1), newChartAuthor(t)
	registry := harness.NewRegistrySite(t, s)
	registry.Login(t, harness.RegPassword)
	for _, tag := range []string{"web", "hook"} {
		name := registry.Registry.Addr + "/offline:" + tag
		_, err := first.RunInput(t.Context(), "FROM "+harness.Image+"\nLABEL role="+tag, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+first.DockerSocket(), "build", "-t", name, "-")
		harness.Must(t, err)
		registry.DockerAs(t, "push", name)
		harness.Docker(t, first, "rmi", name)
	}
	a.write("db/values.yaml", "registry: unused.invalid\n")
	a.write("db/templates/compose.yaml", bundledTemplate)
	bundle, set := filepath.Join(a.home, "db.bundle"), "--set=registry="+registry.Registry.Addr
	_, err := registry.As(t, "", registry.Bin, "-H", "unix://"+first.ShoalSocket(), "app", "bundle", filepath.Join(a.home, "db"), set, "-o", bundle)
	harness.Must(t, err)
	harness.Must(t, registry.Registry.Kill9())
	harness.Docker(t, first, "rmi", registry.Registry.Addr+"/offline:web", registry.Registry.Addr+"/offline:hook")
	bundled := func() (ids string) {
		for _, h := range s.Hosts() {
			ids += harness.Docker(t, h, "images", "--all", "--quiet", "--filter", "label=role")
		}
		return ids
	}

	a.succeeds("head -c -1000 db.bundle >cut.bundle; cp db.bundle bad.bundle; printf damage | dd of=bad.bundle bs=1 seek=100000 conv=notrunc", "")
	for _, name := range []string{"cut.bundle", "bad.bundle"} {
		out, err := first.Run(t.Context(), registry.Bin, "-H", "unix://"+first.ShoalSocket(), "app", "install", "db", filepath.Join(a.home, name), set)
		if !strings.Contains(fmt.Sprint(out, err), "corrupt") || bundled() != "" {
			t.Fatalf("%s: got %s, %v and the images %q", name, out, err, bundled())
		}
	}

	harness.Shoal(t, first, "app", "install", "db", bundle, set)
	before := s.Converged(t, first, "db_web", 2)
	idPerTag := strings.Fields(harness.Docker(t, s.Host(2), "images", "--quiet", "--filter", "label=role"))
	slices.Sort(idPerTag)
	if ids := slices.Compact(idPerTag); len(ids) != 2 {
		t.Errorf("the worker has the images %v, want those of the service and the hook", ids)
	}
	harness.Shoal(t, first, "app", "upgrade", "db", bundle, set)
	if after := s.Converged(t, first, "db_web", 2); after[0].ID != before[0].ID && after[0].ID != before[1].ID {
		t.Error("an upgrade from the same bundle replaced tasks")
	}
}

func TestChartRegistryOffLoopbackNeedsPlainHTTP(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	h, a := harness.NewSite(t, 1).Host(1), newChartAuthor(t)
	a.succeeds("shoal app package db", "")
	a.write("registry.yml", "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: ':5000'}\n")
	_, err := h.Start(t.Context(), "registry", "docker-registry", "serve", filepath.Join(a.home, "registry.yml"))
	harness.Must(t, err)
	push := []string{"app", "push", filepath.Join(a.home, "db-1.0.0.tgz"), "oci://" + h.Addr + ":5000/charts"}
	harness.WaitFor(t, "the hint", func() (string, bool) {
		out, err := h.Shoal(t.Context(), push...)
		return fmt.Sprint(out, err), err != nil && strings.Contains(err.Error(), "add --plain-http")
	})
	harness.Shoal(t, h, append(push, "--plain-http")...)
}
