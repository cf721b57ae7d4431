//go:build docker

package stack

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// stacks leads a stack through its life with both command lines.
func stacks(t *testing.T, s *harness.Site) {
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"a stack's life", stackLife},
		{"a deploy that fails is taken back whole", stackTakenBack},
		{"what docker deploys is the same stack", stackOfDocker},
		{"deployed and removed again and again", stackCampaign},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s) })
	}
}

func stackLife(t *testing.T, s *harness.Site) {
	h1, h3 := s.Host(1), s.Host(3)
	dir := harness.ShopFiles(t)
	file := filepath.Join(dir, "compose.yaml")
	if out, code := harness.ExitCode(t, h1, "stack", "plan", "-c", file, "shop"); code != 2 || !strings.Contains(out, "create    service shop_front on h") {
		t.Errorf("plan of a new stack: exit %d\n%s", code, out)
	}
	harness.Shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	s.Converged(t, h1, "shop_front", 2)
	s.Converged(t, h1, "shop_catalogue", 1)
	if out, code := harness.ExitCode(t, h1, "stack", "plan", "-c", file, "shop"); code != 0 || out != "stack shop: no changes" {
		t.Errorf("plan of what runs: exit %d\n%s", code, out)
	}
	before := harness.ContainersOf(t, s, "shop")
	if out := harness.Shoal(t, h1, "stack", "deploy", "-c", file, "shop"); !strings.HasSuffix(out, "stack shop: no changes") {
		t.Errorf("the same again: %s", out)
	}
	if after := harness.ContainersOf(t, s, "shop"); !slices.Equal(before, after) {
		t.Errorf("the same again replaced containers: %v, then %v", before, after)
	}
	if got, err := h3.Run(t.Context(), "curl", "-sf", "http://"+h3.Addr+":8081/"); err != nil || got == "" {
		t.Errorf("the published port: %q, %v", got, err)
	}

	harness.Must(t, os.WriteFile(filepath.Join(dir, "site.conf"), []byte("listen 9090\n"), 0o600))
	harness.Shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	if got := harness.Shoal(t, h1, "stack", "diff", "--show-values", "shop"); !strings.Contains(got, "- Data: listen 8080") || !strings.Contains(got, "+ Data: listen 9090") {
		t.Errorf("diff:\n%s", got)
	}
	if got := harness.Shoal(t, h1, "stack", "history", "-q", "shop"); got != "2\n1" {
		t.Errorf("history: %q", got)
	}
	harness.Shoal(t, h1, "stack", "rollback", "shop")
	if got := harness.Shoal(t, h1, "config", "inspect", "--pretty", "shop_site"); !strings.Contains(got, "listen 8080") {
		t.Errorf("after the rollback:\n%s", got)
	}

	// What is printed deploys as what it was printed from.
	printed := filepath.Join(dir, "printed.yaml")
	harness.Must(t, os.WriteFile(printed, []byte(harness.Shoal(t, h1, "stack", "get", "shop")), 0o600))
	if out, code := harness.ExitCode(t, h1, "stack", "plan", "-c", printed, "shop"); code != 0 {
		t.Errorf("what get prints would change: exit %d\n%s", code, out)
	}
	harness.Shoal(t, h1, "stack", "rm", "shop")
	harness.NothingLeft(t, s, "shop")
}

func stackTakenBack(t *testing.T, s *harness.Site) {
	h1, dir := s.Host(1), harness.ShopFiles(t)
	file := filepath.Join(dir, "compose.yaml")
	harness.Shoal(t, h1, "stack", "deploy", "-c", file, "shop")
	defer harness.Shoal(t, h1, "stack", "rm", "shop")
	before := harness.ContainersOf(t, s, "shop")
	broken := filepath.Join(dir, "broken.yaml")
	harness.Must(t, os.WriteFile(broken, []byte("services:\n  catalogue: {image: 127.0.0.1:1/no/such:image, deploy: {restart_policy: {condition: none}}}\n  extra: {image: web:1}\n"), 0o600))
	out, code := harness.ExitCode(t, h1, "stack", "deploy", "-c", file, "-c", broken, "--wait-timeout", "60s", "shop")
	if code != 1 && code != 124 || !strings.Contains(out, "shop_catalogue") || !strings.Contains(out, "the stack was rolled back") {
		t.Errorf("a deploy that fails: exit %d\n%s", code, out)
	}
	if got := harness.Docker(t, h1, "stack", "services", "--format", "{{.Name}}", "shop"); got != "shop_catalogue\nshop_front" {
		t.Errorf("services after it: %q", got)
	}
	after := harness.ContainersOf(t, s, "shop")
	kept := slices.DeleteFunc(slices.Clone(before), func(id string) bool { return !slices.Contains(after, id) })
	if len(kept) == 0 {
		t.Errorf("no container of before is left: %v, then %v", before, after)
	}
}

// stackOfDocker deploys with one command line, and goes on with the other.
func stackOfDocker(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	h1, dir := s.Host(1), t.TempDir()
	file := filepath.Join(dir, "stack.yaml")
	harness.Must(t, os.WriteFile(file, []byte("version: \"3.9\"\nservices:\n  web: {image: \"web:1\", command: /bin/web talk 20 1, deploy: {replicas: 2}}\n"), 0o600))
	harness.Docker(t, h1, "stack", "deploy", "-c", file, "site")
	s.Converged(t, h1, "site_web", 2)
	if got := harness.Shoal(t, h1, "stack", "ls"); !strings.Contains(got, "site") {
		t.Errorf("shoal stack ls:\n%s", got)
	}
	if out, code := harness.ExitCode(t, h1, "stack", "plan", "-c", file, "site"); code != 0 {
		t.Errorf("the same file would change what docker made: exit %d\n%s", code, out)
	}
	if got := harness.Shoal(t, h1, "stack", "logs", "site"); !strings.Contains(got, "site_web.1") || !strings.Contains(got, "site_web.2") {
		t.Errorf("logs:\n%s", got)
	}
	if got := harness.Shoal(t, h1, "stack", "export", "site"); !strings.Contains(got, "image: web:1") || !strings.Contains(got, "replicas: 2") {
		t.Errorf("export:\n%s", got)
	}
	harness.Must(t, os.WriteFile(file, []byte("version: \"3.9\"\nservices:\n  web: {image: \"web:1\", command: /bin/web talk 20 1, deploy: {replicas: 3}}\n"), 0o600))
	harness.Shoal(t, h1, "stack", "deploy", "-c", file, "site")
	for name, run := range map[string]func(testing.TB, *lab.Host, ...string) string{"docker": harness.Docker, "shoal": harness.Shoal} {
		harness.WantColumns(t, name+" stack ls", run(t, h1, "stack", "ls"), "NAME|SERVICES")
		harness.WantColumns(t, name+" stack ps", run(t, h1, "stack", "ps", "site"), "ID|NAME|IMAGE|NODE|DESIRED STATE|CURRENT STATE|ERROR|PORTS")
		if got := run(t, h1, "stack", "services", "--format", "{{.Name}} {{.Replicas}}", "site"); got != "site_web 3/3" {
			t.Errorf("%s stack services: %q", name, got)
		}
	}
	harness.Docker(t, h1, "stack", "rm", "site")
	harness.Shoal(t, h1, "stack", "rm", "site") // waits for what docker has begun
	harness.NothingLeft(t, s, "site")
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
func stackCampaign(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	n := 1
	if given := os.Getenv("SHOAL_STACKS"); given != "" {
		var err error
		n, err = strconv.Atoi(given)
		harness.Must(t, err)
	}
	h1, file := s.Host(1), filepath.Join(t.TempDir(), "compose.yaml")
	harness.Must(t, os.WriteFile(file, []byte(campaignFile), 0o600))
	began, failed := time.Now(), 0
	for i := range n {
		for _, args := range [][]string{{"deploy", "--quiet", "--resolve-image", "never", "-c", file, "again"}, {"rm", "--quiet", "again"}} {
			if _, err := h1.Shoal(t.Context(), append([]string{"stack"}, args...)...); err != nil {
				failed++
				t.Errorf("round %d: stack %s: %v", i+1, args[0], err)
			}
		}
		harness.NothingLeft(t, s, "again")
	}
	t.Logf("%d rounds of deploy and rm in %v, %d errors", n, time.Since(began).Round(time.Second), failed)
}
