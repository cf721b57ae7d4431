//go:build docker

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

// shopFiles is a directory of its own with examples/shop.
func shopFiles(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	ok(t, os.CopyFS(dir, os.DirFS("../examples/shop")))
	return dir
}

// stacks leads a stack through its life with both command lines.
func stacks(t *testing.T, s *site) {
	for _, part := range []struct {
		name string
		run  func(*testing.T, *site)
	}{
		{"a stack's life", stackLife},
		{"a deploy that fails is taken back whole", stackTakenBack},
		{"what docker deploys is the same stack", stackOfDocker},
		{"deployed and removed again and again", stackCampaign},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s) })
	}
}

func stackLife(t *testing.T, s *site) {
	h1, h3 := s.Host(1), s.Host(3)
	dir := shopFiles(t)
	file := filepath.Join(dir, "compose.yaml")
	if out, code := exitCode(t, h1, "stack", "plan", "-c", file, "shop"); code != 2 || !strings.Contains(out, "create    service shop_front on h") {
		t.Errorf("plan of a new stack: exit %d\n%s", code, out)
	}
	shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	s.converged(t, h1, "shop_front", 2)
	s.converged(t, h1, "shop_catalogue", 1)
	if out, code := exitCode(t, h1, "stack", "plan", "-c", file, "shop"); code != 0 || out != "stack shop: no changes" {
		t.Errorf("plan of what runs: exit %d\n%s", code, out)
	}
	before := containersOf(t, s, "shop")
	if out := shoal(t, h1, "stack", "deploy", "-c", file, "shop"); !strings.HasSuffix(out, "stack shop: no changes") {
		t.Errorf("the same again: %s", out)
	}
	if after := containersOf(t, s, "shop"); !slices.Equal(before, after) {
		t.Errorf("the same again replaced containers: %v, then %v", before, after)
	}
	if got, err := h3.Run(t.Context(), "curl", "-sf", "http://"+h3.Addr+":8081/"); err != nil || got == "" {
		t.Errorf("the published port: %q, %v", got, err)
	}

	ok(t, os.WriteFile(filepath.Join(dir, "site.conf"), []byte("listen 9090\n"), 0o600))
	shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	if got := shoal(t, h1, "stack", "diff", "shop"); !strings.Contains(got, "- Data: listen 8080") || !strings.Contains(got, "+ Data: listen 9090") {
		t.Errorf("diff:\n%s", got)
	}
	if got := shoal(t, h1, "stack", "history", "-q", "shop"); got != "2\n1" {
		t.Errorf("history: %q", got)
	}
	shoal(t, h1, "stack", "rollback", "shop")
	if got := shoal(t, h1, "config", "inspect", "--pretty", "shop_site"); !strings.Contains(got, "listen 8080") {
		t.Errorf("after the rollback:\n%s", got)
	}

	// What is printed deploys as what it was printed from.
	printed := filepath.Join(dir, "printed.yaml")
	ok(t, os.WriteFile(printed, []byte(shoal(t, h1, "stack", "get", "shop")), 0o600))
	if out, code := exitCode(t, h1, "stack", "plan", "-c", printed, "shop"); code != 0 {
		t.Errorf("what get prints would change: exit %d\n%s", code, out)
	}
	shoal(t, h1, "stack", "rm", "shop")
	nothingLeft(t, s, "shop")
}

// containersOf are the containers of a stack on all hosts.
func containersOf(t testing.TB, s *site, stack string) (ids []string) {
	t.Helper()
	for _, h := range s.Hosts() {
		list, err := s.engines[h].ContainerList(t.Context(), container.ListOptions{All: true, Filters: ofStack(stack)})
		ok(t, err)
		for _, c := range list {
			ids = append(ids, c.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

func ofStack(name string) filters.Args {
	return filters.NewArgs(filters.Arg("label", "com.docker.stack.namespace="+name))
}

// nothingLeft looks for what a removed stack has left in the cluster or on any
// engine. Engines have a moment to remove stopped containers, and their halves of
// networks.
func nothingLeft(t testing.TB, s *site, stack string) {
	t.Helper()
	api, own := s.shoal[s.Host(1)], ofStack(stack)
	services, err := api.ServiceList(t.Context(), swarm.ServiceListOptions{Filters: own})
	ok(t, err)
	networks, err := api.NetworkList(t.Context(), network.ListOptions{Filters: own})
	ok(t, err)
	secrets, err := api.SecretList(t.Context(), swarm.SecretListOptions{Filters: own})
	ok(t, err)
	configs, err := api.ConfigList(t.Context(), swarm.ConfigListOptions{Filters: own})
	ok(t, err)
	if len(services)+len(networks)+len(secrets)+len(configs) > 0 {
		t.Errorf("left of stack %s: services %v, networks %v, secrets %v, configs %v", stack, services, networks, secrets, configs)
	}
	for _, h := range s.Hosts() {
		waitFor(t, h.Name+" to have nothing of stack "+stack, func() (string, bool) {
			halves, err := s.engines[h].NetworkList(t.Context(), network.ListOptions{Filters: filters.NewArgs(filters.Arg("name", stack+"_"))})
			containers := containersOf(t, s, stack)
			return fmt.Sprint(containers, halves, err), err == nil && len(containers)+len(halves) == 0
		})
	}
}

// exitCode is what shoal says and returns.
func exitCode(t testing.TB, h *lab.Host, args ...string) (string, int) {
	t.Helper()
	out, err := h.Shoal(t.Context(), args...)
	if err == nil {
		return strings.TrimSpace(out), 0
	}
	text := err.Error()
	at := strings.Index(text, "exit status ")
	if at < 0 {
		t.Fatal(err)
	}
	var code int
	fmt.Sscanf(text[at:], "exit status %d", &code)
	return strings.TrimSpace(out + text), code
}

func stackTakenBack(t *testing.T, s *site) {
	h1, dir := s.Host(1), shopFiles(t)
	file := filepath.Join(dir, "compose.yaml")
	shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	defer shoal(t, h1, "stack", "rm", "shop")
	before := containersOf(t, s, "shop")
	broken := filepath.Join(dir, "broken.yaml")
	ok(t, os.WriteFile(broken, []byte("services:\n  catalogue: {image: 127.0.0.1:1/no/such:image, deploy: {restart_policy: {condition: none}}}\n  extra: {image: web:1}\n"), 0o600))
	out, code := exitCode(t, h1, "stack", "deploy", "-c", file, "-c", broken, "--wait-timeout", "60s", "shop")
	if code != 1 && code != 124 || !strings.Contains(out, "shop_catalogue") || !strings.Contains(out, "the stack was rolled back") {
		t.Errorf("a deploy that fails: exit %d\n%s", code, out)
	}
	if got := docker(t, h1, "stack", "services", "--format", "{{.Name}}", "shop"); got != "shop_catalogue\nshop_front" {
		t.Errorf("services after it: %q", got)
	}
	after := containersOf(t, s, "shop")
	kept := slices.DeleteFunc(slices.Clone(before), func(id string) bool { return !slices.Contains(after, id) })
	if len(kept) == 0 {
		t.Errorf("no container of before is left: %v, then %v", before, after)
	}
}

// stackOfDocker deploys with one command line, and goes on with the other.
func stackOfDocker(t *testing.T, s *site) {
	tiertest.FullOnly(t)
	h1, dir := s.Host(1), t.TempDir()
	file := filepath.Join(dir, "stack.yaml")
	ok(t, os.WriteFile(file, []byte("version: \"3.9\"\nservices:\n  web: {image: \"web:1\", command: /bin/web talk 20 1, deploy: {replicas: 2}}\n"), 0o600))
	docker(t, h1, "stack", "deploy", "-c", file, "site")
	s.converged(t, h1, "site_web", 2)
	if got := shoal(t, h1, "stack", "ls"); !strings.Contains(got, "site") {
		t.Errorf("shoal stack ls:\n%s", got)
	}
	if out, code := exitCode(t, h1, "stack", "plan", "-c", file, "site"); code != 0 {
		t.Errorf("the same file would change what docker made: exit %d\n%s", code, out)
	}
	if got := shoal(t, h1, "stack", "logs", "site"); !strings.Contains(got, "site_web.1") || !strings.Contains(got, "site_web.2") {
		t.Errorf("logs:\n%s", got)
	}
	if got := shoal(t, h1, "stack", "export", "site"); !strings.Contains(got, "image: web:1") || !strings.Contains(got, "replicas: 2") {
		t.Errorf("export:\n%s", got)
	}
	ok(t, os.WriteFile(file, []byte("version: \"3.9\"\nservices:\n  web: {image: \"web:1\", command: /bin/web talk 20 1, deploy: {replicas: 3}}\n"), 0o600))
	shoal(t, h1, "stack", "deploy", "-c", file, "site")
	for name, run := range map[string]func(testing.TB, *lab.Host, ...string) string{"docker": docker, "shoal": shoal} {
		wantColumns(t, name+" stack ls", run(t, h1, "stack", "ls"), "NAME|SERVICES")
		wantColumns(t, name+" stack ps", run(t, h1, "stack", "ps", "site"), "ID|NAME|IMAGE|NODE|DESIRED STATE|CURRENT STATE|ERROR|PORTS")
		if got := run(t, h1, "stack", "services", "--format", "{{.Name}} {{.Replicas}}", "site"); got != "site_web 3/3" {
			t.Errorf("%s stack services: %q", name, got)
		}
	}
	docker(t, h1, "stack", "rm", "site")
	shoal(t, h1, "stack", "rm", "site") // waits for what docker has begun
	nothingLeft(t, s, "site")
}

// campaignFile is a stack that is quick to come and go.
const campaignFile = `
x-deploy: &deploy {replicas: 2, update_config: {monitor: 200ms}}
services:
  web: {image: "web:1", networks: [front, back], deploy: *deploy}
  db: {image: "web:1", networks: [back], deploy: *deploy}
networks: {front: {}, back: {internal: true}}
`

// stackCampaign deploys and removes one stack, as often as SHOAL_STACKS says.
func stackCampaign(t *testing.T, s *site) {
	tiertest.FullOnly(t)
	n := 1
	if given := os.Getenv("SHOAL_STACKS"); given != "" {
		var err error
		n, err = strconv.Atoi(given)
		ok(t, err)
	}
	h1, file := s.Host(1), filepath.Join(t.TempDir(), "compose.yaml")
	ok(t, os.WriteFile(file, []byte(campaignFile), 0o600))
	began, failed := time.Now(), 0
	for i := range n {
		for _, args := range [][]string{{"deploy", "--quiet", "--resolve-image", "never", "-c", file, "again"}, {"rm", "--quiet", "again"}} {
			if _, err := h1.Shoal(t.Context(), append([]string{"stack"}, args...)...); err != nil {
				failed++
				t.Errorf("round %d: stack %s: %v", i+1, args[0], err)
			}
		}
		nothingLeft(t, s, "again")
	}
	t.Logf("%d rounds of deploy and rm in %v, %d errors", n, time.Since(began).Round(time.Second), failed)
}
