//go:build docker

package observer

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

const (
	replicatedChart = "../../examples/charts/postgres-ha"
	serverService   = "db_postgres-ha-server"
	// backupService is also the name of its volume.
	backupService = "db_postgres-ha-backup"
)

// replicated is the chart postgres-ha, with a client on each host.
type replicated struct {
	*harness.Site
	bundle   string
	bucket   *bucket
	archive  []string // the flags that set the archive's values
	writers  map[*lab.Host]*rowWriter
	upgrades int
}

// prepareHosts forms a cluster that has the archive's secrets.
func prepareHosts(t testing.TB, hosts int, b *bucket, bundle string) *replicated {
	t.Helper()
	r := &replicated{
		Site:    harness.FormSite(t, hosts, hosts, lab.HostConfig{Engine: "newest"}),
		bundle:  bundle,
		bucket:  b,
		writers: map[*lab.Host]*rowWriter{},
	}
	createRepository(t, r.Site)
	r.archive = b.serve(t, r.Site)
	return r
}

// prepareReplicated builds the chart's Dockerfile on h1, and bundles it as one does without a registry.
func prepareReplicated(t testing.TB, hosts int, b *bucket) *replicated {
	t.Helper()
	base, err := debian.Patroni().Install(t.Context())
	harness.Available(t, err)
	chart, err := filepath.Abs(replicatedChart)
	harness.Must(t, err)
	r := prepareHosts(t, hosts, b, filepath.Join(t.TempDir(), "postgres-ha.bundle"))
	h1 := r.Host(1)
	harness.EngineDocker(t, h1, "import", filepath.Join(base, "rootfs.tar"), "debian:13-slim")
	harness.OnHost(t, h1, "DOCKER_BUILDKIT=0 docker -H unix://%s build -t postgres-ha:1.2.0 %s/image", h1.DockerSocket(), chart)
	r.shoal(t, "app", "bundle", chart, "-o", r.bundle)
	return r
}

// newReplicated installs three servers.
func newReplicated(t testing.TB, b *bucket) *replicated {
	t.Helper()
	r := prepareReplicated(t, hostCount, b)
	r.install(t, "db", "--set", fmt.Sprint("proxy.port=0.0.0.0:", databasePort), "--set", "backup.repository=offsite,parameters.wal_level=logical,slots={kept}")
	r.startWriters(t)
	r.awaitBaseBackup(t, 1)
	return r
}

func (r *replicated) install(t testing.TB, release string, flags ...string) {
	t.Helper()
	r.shoal(t, slices.Concat([]string{"app", "install", release, r.bundle}, r.archive, flags)...)
}

func (r *replicated) startWriters(t testing.TB) {
	t.Helper()
	harness.Available(t, r.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	password := r.shoal(t, "exec", serverService+".1", "cat", "/run/secrets/password")
	for _, h := range r.Hosts() {
		r.writers[h] = startRowWriter(t, h, databasePort, "PGUSER=app", "PGPASSWORD="+strings.TrimSpace(password))
	}
	r.check(t, r.Hosts()...)
}

// query runs statements in the application's database, as the superuser.
func (r *replicated) query(t testing.TB, statements ...string) string {
	t.Helper()
	args := []string{"exec", backupService, "psql", "-qAt", "--set", "ON_ERROR_STOP=1", "app"}
	for _, statement := range statements {
		args = append(args, "-c", statement)
	}
	return strings.TrimSpace(r.shoal(t, args...))
}

func (r *replicated) shoal(t testing.TB, args ...string) string {
	t.Helper()
	return harness.Shoal(t, r.Host(1), args...)
}

// check ends the test unless the clients on these hosts can write, and find all rows that were acknowledged to them.
func (r *replicated) check(t testing.TB, hosts ...*lab.Host) {
	t.Helper()
	for _, h := range hosts {
		if err := r.writers[h].check(t.Context()); err != nil {
			t.Fatalf("the client on %s: %v", h.Name, err)
		}
	}
}

// onServer runs a command in the server of a host, without shoal.
func (r *replicated) onServer(t testing.TB, h *lab.Host, command ...string) (string, error) {
	t.Helper()
	out, err := h.Docker(t.Context(), append([]string{"exec", r.ContainerOf(t, h, serverService)}, command...)...)
	return strings.TrimSpace(out), err
}

func (r *replicated) sql(t testing.TB, h *lab.Host, statement string) (string, error) {
	t.Helper()
	return r.onServer(t, h, "psql", "-qAtc", statement)
}

// awaitPrimary waits until two standbys could acknowledge a commit, and returns the host of their primary.
func (r *replicated) awaitPrimary(t testing.TB) (primary *lab.Host) {
	t.Helper()
	r.Converged(t, r.Host(1), serverService, hostCount)
	harness.WaitFor(t, "a primary with two standbys", func() (saw string, _ bool) {
		for _, primary = range r.Hosts() {
			count, err := r.sql(t, primary, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'")
			if count == "2" {
				return "", true
			}
			saw += fmt.Sprintf("%s: %s %v; ", primary.Name, count, err)
		}
		return saw, false
	})
	return primary
}

// volumeOn returns the reference of the server's volume on a host.
func (r *replicated) volumeOn(t testing.TB, h *lab.Host) string {
	t.Helper()
	for line := range strings.Lines(r.shoal(t, "volume", "ls", "--format", "{{.Node}} {{.Name}}")) {
		node, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if node == h.Name && strings.HasPrefix(name, "db_postgres-ha-data") {
			return name
		}
	}
	t.Fatalf("%s has no volume of a server", h.Name)
	return ""
}
