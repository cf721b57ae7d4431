//go:build docker

package volume

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const rebuiltStack = `
services:
  app:
    build: .
    volumes: ["data:/data", "log:/log"]
    secrets: [token]
    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080/healthz"], interval: 2s}
secrets:
  token: {file: token}
volumes:
  log: {}
  data:
    x-claim:
      on_node_loss: empty
      backup: {to: offsite, schedule: "@yearly", keep: 1, verify_command: [/bin/web, cat, /data/rows, /log/entries]}
`

// otherStack is built on the only node that runs it.
const otherStack = `
services:
  app: {build: {dockerfile_inline: "FROM web:1\nLABEL node=${NODE}"}, deploy: {placement: {constraints: ["node.hostname == ${NODE}"]}}}
`

// TestRebuildFromARepository destroys all hosts, brings an application back, and damages its backups.
func TestRebuildFromARepository(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s, dir := harness.FormSite(t, 2, 2), t.TempDir()
	h1, h2 := s.Host(1), s.Host(2)
	o := newOffsite(t, s, h1, "--state-schedule", "@yearly", "--state-keep", "1", "--state-keep-daily", "0", "--state-keep-weekly", "0")
	wantFailure(t, h1, "volume repository update offsite --password-secret s3-keys", "password does not open")
	wantFailure(t, h1, "volume repository update offsite --repo "+o.url+"/typo", "add --init")
	wantFailure(t, h1, "volume repository create closed --repo s3:http://"+h2.Addr+":1/bucket "+
		"--password-secret backup-password --credentials-secret s3-keys", "cannot open the repository")

	writeTo(t, dir, "token", "secret\n")
	writeTo(t, dir, "Dockerfile", "FROM web:1\nCOPY Dockerfile /built\nCOPY Dockerfile /data/rows\nCOPY Dockerfile /log/entries\n")
	harness.Shoal(t, h1, "stack", "deploy", "-c", writeTo(t, dir, "compose.yaml", rebuiltStack), "shop")
	awaitVerified(t, h1, "shop_data")
	harness.Shoal(t, h1, "cp", writeTo(t, dir, "rows", "latest rows\n"), "shop_app:/data/rows")
	harness.Shoal(t, h1, "cp", harness.WebBin(t), "shop_app:/data/large")
	harness.Shoal(t, h1, "volume", "backup", "shop_data", "--repo", "offsite")
	harness.AwaitOutput(t, h1, "status", "last verified backup at most")
	for _, h := range s.Hosts() {
		harness.Shoal(t, h, "stack", "deploy", "-c", writeTo(t, dir, "other.yaml", strings.ReplaceAll(otherStack, "${NODE}", h.Name)), h.Name)
	}
	harness.Contains(t, harness.Shoal(t, h1, "backup", "--repo", "offsite"), "built images: 3")

	destroyHosts(t, h1, h2)
	o.restoreCluster(t, s, h2, h1)
	harness.AwaitOutput(t, h2, "status", "backups are paused")
	harness.AwaitOutput(t, h2, "why shop_app", "shoal volume restore-lost")
	t.Log(harness.Shoal(t, h2, "volume", "restore-lost"))
	harness.AwaitOutput(t, h2, "exec shop_app /bin/web cat /data/rows /run/secrets/token /built", "latest rows\nsecret\nFROM")
	harness.AwaitOutput(t, h2, "exec shop_app /bin/web cat /log/entries", "FROM")
	for _, h := range s.Hosts() {
		harness.AwaitOutput(t, h2, "service ls --filter name="+h.Name+"_app", "1/1")
	}
	awaitVerified(t, h2, "shop_data")
	harness.AwaitOutput(t, h2, "volume operation ls --filter type=prune", "removed")
	t.Log(harness.Shoal(t, h2, "volume", "operation", "ls"), harness.Shoal(t, h2, "volume", "ls"))
	checkDamageIsReported(t, o, h2)
}

func checkDamageIsReported(t *testing.T, o *offsite, h *lab.Host) {
	t.Helper()
	api := harness.Client(t, h)
	claim, err := api.InspectClaim(t.Context(), "shop_data")
	harness.Must(t, err)
	claim.Backup.VerifyCommand = []string{"/bin/web", "cat", "/data/absent"}
	harness.Must(t, api.UpdateClaim(t.Context(), claim.Claim, claim.Version))
	wantFailure(t, h, "volume verify shop_data", "verify_command exited with code 1")
	harness.Shoal(t, h, "volume", "update", "--backup-verify-command", "", "shop_data")
	harness.Shoal(t, h, "volume", "verify", "shop_data")

	o.damage(t, 100<<10)
	wantFailure(t, h, "volume verify shop_data", "is damaged")
	wantFailure(t, h, "volume repository verify offsite", "is damaged")
	for _, command := range []string{"status", "volume ls", "volume repository ls"} {
		harness.AwaitOutput(t, h, command, "is damaged")
	}
	harness.AwaitOutput(t, h, "events --since 10m --until 0s", "verify-failed")
}
