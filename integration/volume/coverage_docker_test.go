//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const coveredStack = `
services:
  app:
    image: web:1
    volumes: ["data:/data", "log:/log", "cache:/cache", "%s:/bound"]
    healthcheck: &check {test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"], interval: 1s}
  files:
    image: web:1
    volumes: ["tight:/data"]
    healthcheck: *check
volumes:
  data: {x-claim: {backup: {verify_start: true}}}
  log: {}
  cache: {labels: {shoal.volume.backup: "false"}}
  tight: {x-claim: {class: small}}
`

// TestARepositoryCoversEveryVolume stores a repository for a stack that already has data.
func TestARepositoryCoversEveryVolume(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 1, 1)
	h, dir, bound, small := s.Host(1), t.TempDir(), t.TempDir(), t.TempDir()
	run := func(script string, want ...string) string {
		t.Helper()
		out := harness.User{Host: h, Dir: dir}.Expect(t, script, 0, want...)
		t.Logf("%s\n%s", script, out)
		return out
	}
	_, err := h.Run(t.Context(), "mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", small)
	harness.Must(t, err)
	writeTo(t, bound, "file", "bound")
	writeTo(t, dir, "compose.yaml", fmt.Sprintf(coveredStack, bound))
	run("shoal volume class create --driver directory --path " + small + " small && shoal deploy --quiet shop")
	s.InRootOf(t, h, "shop_app", "echo row >data/table")
	s.InRootOf(t, h, "shop_files", "head -c 40M /dev/urandom >data/video")

	harness.AwaitOutput(t, h, "problems", "INFO: stack shop has data without a backup", "shoal backup setup URL")
	run("shoal problems && shoal status && shoal ls && shoal status shop", "none of", "shop_data, shop_log")
	run("shoal volume settings --accept-no-backup shop", "accept-no-backup: shop")
	harness.AwaitOutput(t, h, "problems", "No problems")
	run("shoal volume settings --require-backup shop")

	createPassword(t, h)
	run("shoal volume repository create offsite --allow-local --password-secret restic --repo " + t.TempDir())
	harness.WaitFor(t, "verified backups of all data", func() (string, bool) {
		out := harness.Shoal(t, h, "status")
		return out + harness.Shoal(t, h, "backup", "ls"), strings.Contains(out, "5 scheduled") && !strings.Contains(out, "pending")
	})
	run("shoal status | grep 'backups  *ok' && shoal problems && shoal status shop | grep 'Backup:.* ago$'", "No problems")
	run("shoal backup ls", "turned off", "copied live")
	run("shoal volume backups", "service started", "read back, copied live")
	run("shoal volume backups -q shop_log | wc -l | grep -x 1")

	run("shoal volume update --backup-to none shop_tight && shoal deploy --quiet shop && shoal backup ls | grep 'shop_tight.*turned off'")
}
