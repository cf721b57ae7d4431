//go:build docker

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// rebuiltShop depends on a hostname, a label and a built image, and has a volume on each node and a cache.
const rebuiltShop = `
services:
  db:
    image: web:1
    volumes: ["data:/data"]
    deploy: {placement: {constraints: ["node.hostname == h2", "node.labels.disk == ssd"]}}
  cache:
    build: {dockerfile_inline: "FROM web:1\nLABEL built=yes"}
    volumes: ["cache:/data"]
  agent:
    image: web:1
    volumes: ["agent:/data"]
    deploy: {mode: global}
volumes:
  data:
  agent:
  cache: {labels: {shoal.volume.backup: "false"}}
`

// lateShop is deployed too late for a backup of its volume.
const lateShop = `
services:
  db: {image: web:1, volumes: ["data:/data"]}
  web: {image: web:1, deploy: {replicas: 3}}
volumes:
  data:
`

// setUpBackups returns the URL of the repository.
func setUpBackups(t testing.TB, r *rented) string {
	t.Helper()
	url, _ := (&harness.Site{Lab: r.Lab}).StartS3(t)
	r.laptop.succeeds("AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key shoal backup setup " + url + "/backups")
	return "s3:" + url + "/backups"
}

func (r *rented) deploy(t testing.TB, stack, compose string) {
	t.Helper()
	harness.Must(t, os.WriteFile(filepath.Join(r.dir, stack+".yaml"), []byte(compose), 0o600))
	r.laptop.succeeds(fmt.Sprintf("shoal deploy -q -c %s.yaml %[1]s", stack))
}

// TestRebuildIsKilledAtEachStep replaces two hosts with three.
func TestRebuildIsKilledAtEachStep(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := rent(t, make([]server, 5), noSSHConfig)
	r.laptop.succeeds("shoal cluster create --name prod root@h1 root@h2 && shoal node update --label-add disk=ssd h2")
	r.deploy(t, "shop", rebuiltShop)
	r.laptop.succeeds(`echo rows >rows; shoal cp rows shop_db:/data/; shoal cp rows shop_cache:/data/`)
	for _, h := range r.hosts[:2] {
		h.succeeds(`hostname >/tmp/name; docker cp /tmp/name $(docker ps -q --filter name=shop_agent):/data/`)
	}
	setUpBackups(t, r)
	r.deploy(t, "late", lateShop) // its first backup waits for two minutes
	r.laptop.succeeds("shoal backup --repo $(shoal volume repository ls -q)")

	const rebuild = "shoal cluster create --from shoal-recovery.yaml root@h3 root@h4 root@h5"
	r.laptop.fails("shoal cluster create --from shoal-recovery.yaml root@h1", "is still a manager of this cluster")
	r.laptop.fails("mv $DOCKER_CONFIG/shoal-login.json saved; "+rebuild, "the old cluster still runs")
	r.laptop.succeeds("mv saved $DOCKER_CONFIG/shoal-login.json")
	harness.Must(t, r.Host(1).PowerOff())
	harness.Must(t, r.Host(2).PowerOff())
	r.laptop.fails("sed 's/^password: /&x/' shoal-recovery.yaml | shoal cluster create --from - root@h3", "password does not open")

	killAtEach(r, rebuild, "Plan:", "restoring the cluster", "joining as", "h4: ready", "default cluster is now", "replaces h1", "replaces h2",
		"Restoring images", "downloading the backup", "Waiting for the services")
	r.laptop.fails(rebuild, "restored shop_data (5B) on h4 as of", "volume late_data has no backup", "Missing:", "service late_db", "except for what is listed above")

	r.laptop.succeeds("shoal context ls --format '{{.Name}}' && "+nodeTable, "prod", "h3 Ready", "h4 Ready Reachable", "h5 Ready Reachable")
	r.laptop.succeeds("test $(shoal node ls -q | wc -l) = 3; test $(shoal context ls -q | grep -cv default) = 1")
	r.laptop.succeeds("shoal exec shop_db /bin/web cat /data/rows; shoal exec late_web /bin/web echo up", "rows", "up")
	r.laptop.eventually("test $(shoal service ps --filter desired-state=running --format '{{.Node}}' late_web | sort -u | wc -l) = 3")
	r.laptop.fails("shoal exec shop_cache /bin/web cat /data/rows", "no such file")
	for i, old := range []string{"h1", "h2"} {
		r.hosts[2+i].succeeds("docker exec $(docker ps -q --filter name=shop_agent) /bin/web cat /data/name", old)
	}
	r.laptop.succeeds("shoal backup && shoal volume rebind late_data --empty && "+rebuild, "its services are running")
	r.laptop.succeeds("shoal deploy -c shop.yaml shop")
}

// killAtEach runs a command again and again. It kills each run at the first line that has a text at which no earlier one was killed.
func killAtEach(r *rented, command string, texts ...string) {
	for {
		out := r.laptop.succeeds(fmt.Sprintf(`rm -f lines; mkfifo lines; %s >lines 2>&1 &
			exec 3<lines; sed -E '/%s/q' <&3; kill -KILL $! 2>/dev/null || true`, command, strings.Join(texts, "|")))
		reached := slices.IndexFunc(texts, func(text string) bool { return strings.Contains(out, text) })
		if reached < 0 {
			r.laptop.t.Fatalf("no run has reached one of %q", texts)
		}
		texts = texts[reached+1:] // an earlier step may have finished on the host
		if len(texts) == 0 {
			return
		}
	}
}
