//go:build docker

package volume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

// clonedDatabase has no probe, so its times leave out the database's recovery.
const clonedDatabase = `
services:
  db:
    image: %s
    user: nobody
    stop_signal: SIGINT
    command: [sh, -ec, "test -d /data/pg || initdb -U postgres /data/pg; exec postgres -D /data/pg -k /tmp -c max_wal_size=32MB"]
    environment: {PGHOST: /tmp, PGUSER: postgres, PGDATABASE: postgres}
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname==h2]}}
volumes:
  data: {x-claim: {class: %s}}
`

// BenchmarkClone clones a live PostgreSQL. On XFS it compares two sizes, and on ext4 a clone with "cp -a" and a first deploy.
func BenchmarkClone(b *testing.B) {
	const smallScale = 4
	d := newDatabaseSite(b, 1)
	addReflinkClass(b, d)
	largeScale := harness.Setting(b, "SHOAL_GIB", 4) * scalePerGiB
	b.Run("reflink", func(b *testing.B) {
		figures := harness.Figures{}
		for name, scale := range map[string]int{"small": smallScale, "large": largeScale} {
			startPgbench(b, d, name, "reflink", scale)
			for range measuredDeploys {
				figures[name] = append(figures[name], cloneTime(b, d, name))
			}
			removeStack(b, d, name)
		}
		figures.Report(b, 1, "ms")
		b.ReportMetric(harness.Median(figures["large"])/harness.Median(figures["small"]), "ratio")
	})
	b.Run("local", func(b *testing.B) {
		figures := harness.Figures{}
		firstDeploy := startPgbench(b, d, "plain", "local", largeScale)
		volume, err := d.api.InspectVolume(b.Context(), "plain_data")
		harness.Must(b, err)
		dir := strings.TrimSpace(harness.EngineDocker(b, d.Host(2), "volume", "inspect", "--format", "{{.Options.device}}", volume.Location.EngineName))
		for range measuredDeploys {
			figures["clone"] = append(figures["clone"], cloneTime(b, d, "plain"))
			began := time.Now()
			harness.OnHost(b, d.Host(2), "cp -a %s %s/copy; sync -f %[2]s", dir, d.Host(2).Dir)
			figures["baseline"] = append(figures["baseline"], harness.Milliseconds(time.Since(began)+firstDeploy))
			harness.OnHost(b, d.Host(2), "rm -r %s/copy; sync -f %[1]s", d.Host(2).Dir)
		}
		figures.Report(b, 1, "ms")
		b.ReportMetric(figures.Ratio("clone", "baseline"), "ratio")
	})
}

// startPgbench deploys a database that gets 20 transactions a second, and returns the time of the deploy.
func startPgbench(b *testing.B, d *database, stack, class string, scale int) time.Duration {
	b.Helper()
	began := time.Now()
	d.Deploy(b, stack, fmt.Sprintf(clonedDatabase, dbImage, class))
	took := time.Since(began)
	script := "until pg_isready -q; do sleep 0.2; done; pgbench -i -q -I dtGvp -s %d 2>&1; psql -c checkpoint; pgbench -n -c 2 -R 20 -T 3600 >/dev/null 2>&1 &"
	harness.Shoal(b, d.Host(1), "exec", stack+"_db", "sh", "-ec", fmt.Sprintf(script, scale))
	harness.OnHost(b, d.Host(2), "sync")
	return took
}

func cloneTime(b *testing.B, d *database, stack string) float64 {
	b.Helper()
	began := time.Now()
	harness.Shoal(b, d.Host(1), "clone", stack, "copy")
	took := time.Since(began)
	harness.Shoal(b, d.Host(1), "exec", "copy_db", "timeout", "60", "sh", "-c", "until psql -c 'table pgbench_branches'; do sleep 0.2; done")
	removeStack(b, d, "copy")
	return harness.Milliseconds(took)
}

func removeStack(b *testing.B, d *database, stack string) {
	b.Helper()
	harness.Shoal(b, d.Host(1), "stack", "rm", "--volumes", stack)
	emptyTrash(b, d.Site)
}
