//go:build docker

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestUpgradeKeepsReplicatedDatabase installs the chart postgres-ha of the last release, and upgrades shoal and then the chart.
func TestUpgradeKeepsReplicatedDatabase(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	base, err := debian.Patroni().Install(t.Context())
	harness.Available(t, err)
	u := newReleasedCluster(t, lastRelease, 3, 1, lab.HostConfig{Engine: "newest"})
	manager := u.Host(1)
	harness.EngineDocker(t, manager, "import", filepath.Join(base, "rootfs.tar"), "debian:13-slim")
	u.cli(u.released, manager, "app install db "+u.bundleDatabase(u.released, filepath.Dir(u.released)))
	password := u.cli(u.released, manager, "exec db_postgres-ha-server.1 cat /run/secrets/password")
	query := func(statement, want string) {
		t.Helper()
		harness.WaitFor(t, statement, func() (string, bool) {
			out, err := manager.Docker(t.Context(), "exec", u.ContainerOf(t, manager, "db_postgres-ha-server"),
				"psql", "-qAtc", statement, "host=db_postgres-ha user=app connect_timeout=5 password="+password)
			return fmt.Sprint(out, err), err == nil && strings.TrimSpace(out) == want
		})
	}
	query("CREATE TABLE IF NOT EXISTS steps (name text PRIMARY KEY)", "")
	insert := func(name string) { query("INSERT INTO steps VALUES ('"+name+"') ON CONFLICT DO NOTHING", "") }
	for _, h := range u.Hosts() {
		insert(h.Name)
		u.swapDaemon(h, u.current)
		u.AwaitReady(t, manager, 3)
	}
	u.finalize()
	u.cli(u.current, manager, "volume snapshot create db_postgres-ha-backup released")
	u.cli(u.current, manager, "app upgrade --reuse-values --set image=postgres-ha:1.2.0,parameters.max_connections=101 db "+u.bundleDatabase(u.current, "../.."))
	insert("upgraded")
	query("SHOW max_connections", "101")
	query("SELECT string_agg(name, ' ' ORDER BY name) FROM steps", "h1 h2 h3 upgraded")

	u.cli(u.current, manager, "volume snapshot restore db_postgres-ha-backup released")
	u.cli(u.current, manager, "exec db_postgres-ha-backup postgres-ha restore")
	query("SELECT string_agg(name, ' ' ORDER BY name) FROM steps", "h1 h2 h3")
}

// bundleDatabase builds the chart postgres-ha of a source tree, and returns the path of its bundle.
func (u *upgrade) bundleDatabase(program, tree string) string {
	h := u.Host(1)
	chart, err := filepath.Abs(filepath.Join(tree, "examples/charts/postgres-ha"))
	harness.Must(u.t, err)
	harness.OnHost(u.t, h, `DOCKER_BUILDKIT=0 docker -H unix://%s build -t "$(sed -n 's/^image: //p' %s/values.yaml)" %[2]s/image`, h.DockerSocket(), chart)
	bundle := filepath.Join(u.t.TempDir(), "postgres-ha.bundle")
	u.cli(program, h, "app bundle -o "+bundle+" "+chart)
	return bundle
}
