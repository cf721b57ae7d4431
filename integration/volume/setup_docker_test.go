//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/cli/load/recovery"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const setupStack = `
services:
  app:
    build: {dockerfile_inline: "FROM web:1\nCOPY compose.yaml /data/"}
    volumes: ["data:/data", "log:/log"]
    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"], interval: 1s}
volumes: {data: {}, log: {}}
`

// TestBackupSetup sets backups up after some mistakes, and then goes through the command's later uses.
func TestBackupSetup(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	url, _ := s.StartS3(t)
	dir := t.TempDir()
	run := func(script string, code int, want ...string) string {
		t.Helper()
		out := harness.User{Host: s.Host(1), Dir: dir}.Expect(t, script, code, want...)
		t.Logf("%s\n%s", script, out)
		return out
	}
	writeTo(t, dir, "compose.yaml", setupStack)
	run("git init -q && shoal deploy --quiet shop", 0)

	const keys = "export AWS_ACCESS_KEY_ID=test-id AWS_SECRET_ACCESS_KEY=first-key; "
	setUp := "shoal backup setup " + url + "/backups"
	run("shoal backup setup", 1, "not set up yet")
	run(setUp, 1, "keys of the bucket are required")
	run("shoal backup setup $PWD/local", 1, "local disk of node h1", "--allow-local")
	run("shoal backup setup --allow-local /run/backups", 1, "h1 and h2 do not have the same repository")
	run(keys+"shoal backup setup http://"+s.Host(2).Addr+":1/backups", 1, "cannot use the repository: node h1")
	if left := run("shoal secret ls -q; shoal volume repository ls -q; ls", 0); strings.TrimSpace(left) != "compose.yaml" {
		t.Errorf("the mistakes have left %q", left)
	}

	run(keys+setUp, 0, "can write and read it: h1, h2", "Git ignores it", "Backups are set up")
	run("shoal volume backups", 0, "shop_data", "shop_log", "cluster:state")
	run("stat -c %a shoal-recovery.yaml; git check-ignore shoal-recovery.yaml", 0, "600")
	run("shoal backup setup --file - | cmp - shoal-recovery.yaml", 0)
	run("shoal backup", 0, "shop_data", "shop_log", "state")
	run("shoal volume backups -q shop_log | wc -l | grep -x 2", 0)

	run(keys+"AWS_SECRET_ACCESS_KEY=second-key "+setUp, 0)
	run(setUp+"/", 0) // keeps the keys
	file, err := recovery.Load(filepath.Join(dir, recovery.DefaultName))
	harness.Must(t, err)
	harness.Contains(t, file.Credentials, "second-key")
	run(keys+setUp+"/other", 1, "shoal volume repository rm offsite")
	run("echo wrong | "+setUp+" --password-file -", 1, "has a repository with another password")
	run("shoal volume repository verify offsite", 0)

	file.Cluster = "another"
	harness.Must(t, file.Save(filepath.Join(dir, "another.yaml")))
	run("shoal backup setup --file another.yaml", 1, "not a recovery file of this cluster")

	harness.Must(t, os.Remove(filepath.Join(dir, recovery.DefaultName)))
	run("shoal volume repository rm offsite; "+keys+setUp, 0, "offsite-password, offsite-keys-2")
}
