//go:build docker

package upgrade

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/backoff"
	"shoal/internal/test/tiertest"
)

// psql prints a row only after its commit, so /tmp/acked lists the acknowledged ones.
const migrationLoad = `
touch /tmp/acked
while :; do
	echo 'insert into ledger values (gen_random_uuid()) returning id, extract(epoch from now()) \watch 0.05' | psql -qAt -F, -d "$DB" >>/tmp/acked
	sleep 0.2
done 2>/tmp/ledger.log`

// migration is a site that starts as a swarm.
type migration struct{ harness.Ledger }

// TestMigrateFromSwarm follows docs/migrating.md on a Swarm under load: a rollback, an
// interrupted run, and then leaving Swarm.
func TestMigrateFromSwarm(t *testing.T) {
	t.Parallel()
	d := &migration{harness.Ledger{Site: harness.NewSite(t, 3)}}
	h1 := d.Host(1)
	file, err := filepath.Abs("testdata/migrate/compose.yaml")
	harness.Must(t, err)
	d.deployOnSwarm(t, file)
	d.formBesideSwarm(t)
	migrate := []string{"migrate", "from-swarm", "--engine", "unix://" + h1.DockerSocket()}

	if out, err := harness.TryDocker(t, h1, "network", "rm", "shop_back"); err == nil || strings.Contains(harness.Docker(t, h1, "network", "ls"), "shop_") {
		t.Fatalf("shoal's socket shows Swarm's networks: %s", out)
	}
	d.checkAnonymousDataIsRefused(t, migrate)
	plan := harness.Shoal(t, h1, append(migrate, "--dry-run")...)
	if !strings.HasSuffix(plan, "Move together: shop_api, shop_db, shop_web\n\nDifferences:\n  network shop_default: gets a new subnet") {
		t.Errorf("plan: %s", plan)
	}
	if _, err := h1.Shoal(t.Context(), migrate...); err == nil {
		t.Fatalf("without confirmation: %v", err)
	}
	if got := harness.Shoal(t, h1, "secret", "ls", "-q") + harness.Shoal(t, h1, "service", "ls", "-q"); got != "" {
		t.Fatalf("objects were created without confirmation: %s", got)
	}

	d.measure(t, "the migration", func() { t.Log(harness.Shoal(t, h1, append(migrate, "--yes")...)) })
	d.checkMigrated(t)
	d.measure(t, "the rollback", func() { t.Log(harness.Shoal(t, h1, append(migrate, "--rollback", "--yes")...)) })
	if got := harness.Shoal(t, h1, "service", "ls", "-q"); got != "" {
		t.Fatalf("services are left in shoal: %s", got)
	}
	t.Run("ResumeAndLeaveSwarm", func(t *testing.T) { d.resumeAndLeaveSwarm(t, migrate, file) })
}

func (d *migration) resumeAndLeaveSwarm(t *testing.T, migrate []string, file string) {
	tiertest.FullOnly(t)
	h1 := d.Host(1)
	d.awaitSwarm(t, "shop_api 2/2\nshop_db 1/1\nshop_web 3/3")
	client, err := h1.Start(t.Context(), "migrate", append([]string{harness.ShoalBin(t), "-H", "unix://" + h1.ShoalSocket()}, append(migrate, "--yes")...)...)
	harness.Must(t, err)
	harness.WaitFor(t, "the client to stop the services", func() (string, bool) {
		out, _ := h1.Docker(t.Context(), "service", "inspect", "-f", "{{.Spec.Mode.Replicated.Replicas}}", "shop_db")
		return client.Log(2000), strings.TrimSpace(out) == "0"
	})
	harness.Must(t, client.Kill9())
	d.measure(t, "the resumed migration", func() { t.Log(harness.Shoal(t, h1, append(migrate, "--yes")...)) })
	d.checkMigrated(t)
	if out := harness.Shoal(t, h1, migrate...); !strings.HasSuffix(out, "Nothing to do.") {
		t.Errorf("a further run: %s", out)
	}

	d.measure(t, "leaving Swarm", func() {
		for _, h := range []*lab.Host{d.Host(3), d.Host(2), h1} {
			harness.EngineDocker(t, h, "swarm", "leave", "--force")
		}
	})
	d.measure(t, "a deploy of the original file", func() {
		t.Log(harness.Shoal(t, h1, "stack", "deploy", "-q", "--resolve-image", "never", "-c", file, "shop"))
	})
}

// deployOnSwarm leaves the database on h3, and an outdated copy of its volume on h2.
func (d *migration) deployOnSwarm(t *testing.T, file string) {
	h1 := d.Host(1)
	harness.Available(t, d.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	harness.Must(t, d.FormSwarm(t.Context(), 1))
	harness.EngineDocker(t, h1, "node", "update", "--label-add", "disk=ssd", "h3")
	harness.EngineDocker(t, h1, "stack", "deploy", "--resolve-image", "never", "-c", file, "shop")
	d.awaitSwarm(t, "shop_api 2/2\nshop_db 1/1\nshop_web 3/3")
	harness.EngineDocker(t, h1, "node", "update", "--label-add", "disk=ssd", "h2")
	harness.EngineDocker(t, d.Host(2), "volume", "create", "shop_data")
	harness.EngineDocker(t, h1, "run", "-d", "--name", "clients", "--network", "host", "--stop-signal", "KILL",
		"-e", "DB=host="+d.Host(3).Addr+" user=postgres password=not-a-real-password connect_timeout=2 tcp_user_timeout=2000",
		"lab/postgres:debian", "sleep", "1d")
	d.Eventually(t, `psql -d "$DB" -c 'create table if not exists ledger (id uuid primary key)' && touch /tmp/acked`)
	harness.EngineDocker(t, h1, "exec", "-d", "clients", "sh", "-c", migrationLoad)
	d.AwaitWrites(t)
}

func (d *migration) awaitSwarm(t *testing.T, want string) {
	t.Helper()
	harness.WaitFor(t, "Swarm's services", func() (string, bool) {
		got := harness.EngineDocker(t, d.Host(1), "service", "ls", "--format", "{{.Name}} {{.Replicas}}")
		return got, got == want
	})
}

func (d *migration) formBesideSwarm(t *testing.T) {
	h1 := d.Host(1)
	for _, h := range d.Hosts() {
		listen := net.JoinHostPort(h.Addr, "2378")
		harness.Must(t, h.StartDaemon(t.Context(), "--gossip-port", "7948", "--listen-addr", listen))
		if h == h1 {
			harness.Must(t, d.InitCluster(t.Context(), h, "--advertise-addr", h.Addr, "--data-path-port", "4790", "--default-addr-pool", "10.224.0.0/12"))
			continue
		}
		harness.Shoal(t, h, "join", "--token", harness.Shoal(t, h1, "join-token", "-q", "worker"), "--advertise-addr", h.Addr, net.JoinHostPort(h1.Addr, "2378"))
	}
	d.AwaitReady(t, h1, 3)
}

// checkAnonymousDataIsRefused uses a service on another host than the command's, and removes it.
func (d *migration) checkAnonymousDataIsRefused(t *testing.T, migrate []string) {
	t.Helper()
	h1 := d.Host(1)
	h2 := d.Host(2)
	harness.EngineDocker(t, h1, "service", "create", "-q", "--no-resolve-image", "--name", "notes", "--update-monitor", "100ms",
		"--constraint", "node.hostname==h2", "--mount", "target=/data", harness.Image)
	harness.Shoal(t, h1, append(migrate, "--dry-run", "notes")...)

	id := harness.EngineDocker(t, h2, "ps", "-q", "--filter", "name=notes")
	dir := harness.EngineDocker(t, h2, "inspect", "--format", "{{(index .Mounts 0).Source}}", id)
	harness.OnHost(t, h2, "echo kept >%s/note", dir)
	out, code := harness.ExitCode(t, h1, append(migrate, "--yes", "notes")...)
	if code != 1 || !strings.Contains(out, "copy "+dir+" on h2 to a named volume") {
		t.Errorf("a migration of data in an anonymous volume exits with %d: %s", code, out)
	}
	harness.OnHost(t, h2, "grep -q kept %s/note", dir)
	harness.EngineDocker(t, h1, "service", "rm", "notes")
}

func (d *migration) checkMigrated(t *testing.T) {
	t.Helper()
	h1 := d.Host(1)
	d.awaitSwarm(t, "shop_api 0/0\nshop_db 0/0\nshop_web 0/0")
	d.Converged(t, h1, "shop_web", 3)
	harness.WaitFor(t, "the routing mesh", func() (string, bool) { return "no response", responds("http://" + net.JoinHostPort(h1.Addr, "8081")) })
	for command, want := range map[string]string{
		"shop_db.1 cat /run/secrets/password":         "not-a-real-password",
		"shop_db.1 wget -qO- http://web:8080/healthz": "ok",
	} {
		if got := harness.Shoal(t, h1, append([]string{"exec"}, strings.Fields(command)...)...); got != want {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
	if got := harness.EngineDocker(t, h1, "images", "-q", "shoal-migrate-secrets"); got != "" {
		t.Errorf("the reader's image is left: %s", got)
	}
}

// measure runs a step under load, logs the longest gaps in service, and checks that no
// acknowledged row is missing.
func (d *migration) measure(t *testing.T, step string, run func()) {
	t.Helper()
	first := d.Acked(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var probes sync.WaitGroup
	var webGap time.Duration
	probes.Go(func() { webGap = longestOutage(ctx, "http://"+net.JoinHostPort(d.Host(2).Addr, "8080")) })
	run()
	d.AwaitWrites(t)
	for _, h := range d.Hosts() {
		harness.WaitFor(t, "the web service on "+h.Name, func() (string, bool) { return "no response", responds("http://" + net.JoinHostPort(h.Addr, "8080")) })
	}
	stop()
	probes.Wait()
	n := d.Acked(t)
	out := d.Eventually(t, fmt.Sprintf(`head -n %d /tmp/acked | psql -qAt -v ON_ERROR_STOP=1 -d "$DB" -c 'create temp table acked (n serial, id uuid, at numeric)' \
		-c 'copy acked (id, at) from stdin csv' -c 'select count(*) from acked where id not in (select id from ledger)' \
		-c 'select round(max(gap), 1) from (select at - lag(at) over (order by n) as gap from acked where n >= %d) gaps'`, n, first))
	missing, dbGap, _ := strings.Cut(out, "\n")
	if missing != "0" {
		t.Fatalf("%s of %d acknowledged rows are missing after %s", missing, n, step)
	}
	t.Logf("%s: all %d rows are present; downtime: database %s s, web %.1f s", step, n, dbGap, webGap.Seconds())
}

func responds(url string) bool {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(url)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

// longestOutage returns the longest time between two responses, until ctx ends.
func longestOutage(ctx context.Context, url string) (longest time.Duration) {
	last := time.Now()
	for backoff.Pause(ctx, 100*time.Millisecond) == nil {
		up := responds(url)
		if longest = max(longest, time.Since(last)); up {
			last = time.Now()
		}
	}
	return longest
}

// TestFailedMigrationReturnsReplicasToTheirVolumes has a service that fails on shoal
// beside one with a volume per replica.
func TestFailedMigrationReturnsReplicasToTheirVolumes(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	d := &migration{harness.Ledger{Site: harness.NewSite(t, 3)}}
	h1 := d.Host(1)
	harness.Must(t, d.FormSwarm(t.Context(), 1))
	create := []string{"service", "create", "-q", "--no-resolve-image", "--label", "com.docker.stack.namespace=s", "--update-monitor", "1s"}
	harness.EngineDocker(t, h1, append(create, "--name", "slots", "--replicas", "3", "--mount", "src=slot{{.Task.Slot}},dst=/data", harness.Image)...)
	file, err := filepath.Abs("testdata/migrate/password.txt")
	harness.Must(t, err)
	harness.EngineDocker(t, h1, "secret", "create", "key", file)
	harness.EngineDocker(t, h1, append(create, "--name", "once", "--constraint", "node.hostname==h1", "--secret", "key", harness.Image)...)
	d.formBesideSwarm(t)
	// Only shoal's copy of the secret cannot be delivered.
	_, err = h1.RunInput(t.Context(), `{{ secret "absent" }}`, harness.ShoalBin(t), "-H", "unix://"+h1.ShoalSocket(), "secret", "create", "--template-driver", "golang", "key", "-")
	harness.Must(t, err)
	placement := func() string {
		return harness.EngineDocker(t, h1, "service", "ps", "-f", "desired-state=running", "--format", "{{.Name}} {{.Node}}", "slots")
	}
	before := placement()
	for range 3 {
		out, code := harness.ExitCode(t, h1, "migrate", "from-swarm", "--engine", "unix://"+h1.DockerSocket(), "--yes", "--wait-timeout", "20s")
		if code != 1 || !strings.Contains(out, "invalid template of secret key") || !strings.Contains(out, "returned to Swarm: once, slots") {
			t.Fatalf("exit code %d: %s", code, out)
		}
		if running := harness.EngineDocker(t, h1, "service", "ls", "--format", "{{.Replicas}}"); running != "1/1\n3/3" || placement() != before {
			t.Fatalf("Swarm runs %q on\n%s\ninstead of\n%s", running, placement(), before)
		}
	}
	for _, h := range d.Hosts() {
		if volumes := harness.EngineDocker(t, h, "volume", "ls", "-q"); len(strings.Fields(volumes)) != 1 {
			t.Errorf("%s has the volumes %q", h.Name, volumes)
		}
	}
}
