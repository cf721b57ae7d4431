//go:build docker

package volume

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// measuredDeploys is how many updates are measured with a snapshot, and how many without.
const measuredDeploys = 3

// scalePerGiB is that of pgbench.
const scalePerGiB = 68

// BenchmarkDeploySnapshot measures updates of a live PostgreSQL with 2 GiB. A new image gets a snapshot, and a new variable does not.
func BenchmarkDeploySnapshot(b *testing.B) {
	d := newDatabaseSite(b, 1)
	harness.Shoal(b, d.Host(1), "volume", "class", "create", "--driver", "xfs", "xfs")
	addReflinkClass(b, d)
	for _, class := range []string{"reflink", "xfs", "local"} {
		b.Run(class, func(b *testing.B) {
			figures := updateTimes(b, d, class, harness.Setting(b, "SHOAL_GIB", 2)*scalePerGiB)
			figures.Report(b, 1, "ms")
			b.ReportMetric(harness.Median(figures["with"])/harness.Median(figures["without"]), "ratio")
		})
	}
}

// addReflinkClass creates the class reflink. It has directories on a host's XFS, where a snapshot can clone the files.
func addReflinkClass(b *testing.B, d *database) {
	b.Helper()
	const onXFS = "/mnt/reflink"
	for _, h := range d.Hosts() {
		script := `truncate -s 20G "$0"; mkfs.xfs -q "$0"; mount -t tmpfs tmpfs /mnt; mkdir "$1"; mount -o loop "$0" "$1"`
		_, err := h.Run(b.Context(), "sh", "-ec", script, filepath.Join(h.Dir, "xfs.img"), onXFS)
		harness.Must(b, err)
	}
	harness.Shoal(b, d.Host(1), "volume", "class", "create", "--path", onXFS, "reflink")
}

func updateTimes(b *testing.B, d *database, class string, scale int) harness.Figures {
	b.Helper()
	manager := d.Host(1)
	harness.Shoal(b, manager, "volume", "create", "--class", class, "--size", "5G", class)
	harness.Shoal(b, manager, "service", "create", "--no-resolve-image", "--name", class, "--user", "nobody", "--stop-signal", "INT",
		"--mount", "src="+class+",dst=/data", "--publish", "0.0.0.0:5432:5432", dbImage, "sh", "-ec",
		"test -d /data/pg || { initdb -U postgres /data/pg; echo 'host all all all trust' >>/data/pg/pg_hba.conf; }; "+
			"exec postgres -D /data/pg -h '*' -k /tmp -c max_wal_size=256MB")
	docker := func(h *lab.Host, args ...string) {
		_, err := h.Docker(b.Context(), args...)
		harness.Must(b, err)
	}
	client := func(script string) { docker(manager, "exec", "clients", "sh", "-ec", script) }
	d.Eventually(b, `psql -d "$DB" -c 'select 1'`)
	client(fmt.Sprintf(`pgbench -i -q -I dtGvp -s %d "$DB tcp_user_timeout=0" 2>&1; psql -d "$DB tcp_user_timeout=0" -c checkpoint`, scale))

	figures := harness.Figures{}
	update := func(figure string, change ...string) {
		d.Eventually(b, `psql -d "$DB" -c 'select 1'`)
		client(`pgbench -n -c 2 -R 20 -T 600 "$DB" >/dev/null 2>&1 &`) // it ends with the server
		harness.Hold(b, 3*time.Second)
		began := time.Now()
		harness.Shoal(b, manager, slices.Concat([]string{"service", "update", "--no-resolve-image"}, change, []string{class})...)
		figures[figure] = append(figures[figure], harness.Milliseconds(time.Since(began)))
	}
	for round := range measuredDeploys {
		image := fmt.Sprint("database:", round)
		for _, h := range d.Hosts() {
			docker(h, "tag", dbImage, image)
		}
		update("without", "--env-add", fmt.Sprint("ROUND=", round))
		update("with", "--image", image)
		name := regexp.MustCompile(`before-[0-9-]+`).FindString(harness.Shoal(b, manager, "volume", "snapshot", "ls", class))
		harness.Shoal(b, manager, "volume", "snapshot", "rm", class, name) // which fails if none was taken
	}
	harness.Shoal(b, manager, "service", "rm", class)
	d.AwaitEmpty(b, class)
	harness.Shoal(b, manager, "volume", "rm", class)
	emptyTrash(b, d.Site)
	return figures
}
