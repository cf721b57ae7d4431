//go:build docker

package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/tiertest"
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
	s := formSite(t, 2, 1)
	first, a := s.Host(1), newChartAuthor(t)
	registry := newRegistrySite(t, s)
	registry.login(t, regPassword)
	for _, tag := range []string{"web", "hook"} {
		name := registry.reg.Addr + "/offline:" + tag
		_, err := first.RunInput(t.Context(), "FROM "+image+"\nLABEL role="+tag, "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+first.DockerSocket(), "build", "-t", name, "-")
		ok(t, err)
		registry.dockerAs(t, "push", name)
		docker(t, first, "rmi", name)
	}
	a.write("db/values.yaml", "registry: unused.invalid\n")
	a.write("db/templates/compose.yaml", bundledTemplate)
	bundle, set := filepath.Join(a.home, "db.bundle"), "--set=registry="+registry.reg.Addr
	_, err := registry.as(t, "", registry.shoal, "-H", "unix://"+first.ShoalSocket(), "app", "bundle", filepath.Join(a.home, "db"), set, "-o", bundle)
	ok(t, err)
	ok(t, registry.reg.Kill9())
	docker(t, first, "rmi", registry.reg.Addr+"/offline:web", registry.reg.Addr+"/offline:hook")
	bundled := func() (ids string) {
		for _, h := range s.Hosts() {
			ids += docker(t, h, "images", "--all", "--quiet", "--filter", "label=role")
		}
		return ids
	}

	a.succeeds("head -c -1000 db.bundle >cut.bundle; cp db.bundle bad.bundle; printf damage | dd of=bad.bundle bs=1 seek=100000 conv=notrunc", "")
	for _, name := range []string{"cut.bundle", "bad.bundle"} {
		out, err := first.Run(t.Context(), registry.shoal, "-H", "unix://"+first.ShoalSocket(), "app", "install", "db", filepath.Join(a.home, name), set)
		if !strings.Contains(fmt.Sprint(out, err), "corrupt") || bundled() != "" {
			t.Fatalf("%s: got %s, %v and the images %q", name, out, err, bundled())
		}
	}

	shoal(t, first, "app", "install", "db", bundle, set)
	before := s.converged(t, first, "db_web", 2)
	if ids := strings.Fields(docker(t, s.Host(2), "images", "--quiet", "--filter", "label=role")); len(ids) != 2 {
		t.Errorf("the worker has the images %v, want those of the service and the hook", ids)
	}
	shoal(t, first, "app", "upgrade", "db", bundle, set)
	if after := s.converged(t, first, "db_web", 2); after[0].ID != before[0].ID && after[0].ID != before[1].ID {
		t.Error("an upgrade from the same bundle replaced tasks")
	}
}

func TestChartRegistryOffLoopbackNeedsPlainHTTP(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	h, a := newSite(t, 1).Host(1), newChartAuthor(t)
	a.succeeds("shoal app package db", "")
	a.write("registry.yml", "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: ':5000'}\n")
	_, err := h.Start(t.Context(), "registry", "docker-registry", "serve", filepath.Join(a.home, "registry.yml"))
	ok(t, err)
	push := []string{"app", "push", filepath.Join(a.home, "db-1.0.0.tgz"), "oci://" + h.Addr + ":5000/charts"}
	waitFor(t, "the hint", func() (string, bool) {
		out, err := h.Shoal(t.Context(), push...)
		return fmt.Sprint(out, err), err != nil && strings.Contains(err.Error(), "add --plain-http")
	})
	shoal(t, h, append(push, "--plain-http")...)
}
