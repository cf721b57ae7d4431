//go:build docker

package volume

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
)

// refreshes is how many periods of the standby copy are measured for each database.
const refreshes = 3

// BenchmarkStandbyStall measures the longest transaction of pgbench in each period of a standby copy, for
// 4 GiB and for 64 MiB. Checkpoints run all the time, so the data files change as in a database that has been up for long.
func BenchmarkStandbyStall(b *testing.B) {
	d := newDatabaseSite(b, 3)
	harness.Shoal(b, d.Host(1), "volume", "class", "create", "--driver", "xfs", "xfs")
	for _, class := range []string{"local", "xfs"} {
		b.Run(class, func(b *testing.B) {
			const rowsPerGiB = 68 // in units of pgbench's scale
			stalls := harness.Figures{
				"small": standbyStalls(b, d, class, "1G", 4),
				"large": standbyStalls(b, d, class, "7G", harness.Setting(b, "SHOAL_GIB", 4)*rowsPerGiB),
			}
			stalls.Report(b, 1, "ms")
			b.ReportMetric(harness.Median(stalls["large"])/harness.Median(stalls["small"]), "ratio")
		})
	}
}

// standbyStalls returns the longest latency in each period, in milliseconds.
func standbyStalls(b *testing.B, d *database, class, size string, scale int) []float64 {
	b.Helper()
	manager := d.Host(1)
	name := fmt.Sprint(class, scale)
	harness.Shoal(b, manager, "volume", "create", "--class", class, "--size", size, "--access", "single-writer", name)
	harness.Shoal(b, manager, "service", "create", "--no-resolve-image", "--name", name, "--user", "nobody", "--stop-signal", "KILL",
		"--constraint", "node.hostname!=h1", "--mount", "src="+name+",dst=/data", "--publish", "5432:5432", dbImage, "sh", "-ec",
		"initdb -U postgres /data/pg; echo 'host all all all trust' >>/data/pg/pg_hba.conf; "+
			"exec postgres -D /data/pg -h '*' -k /tmp -c checkpoint_timeout=30s -c max_wal_size=64MB")
	defer func() {
		harness.Shoal(b, manager, "service", "rm", name)
		d.AwaitEmpty(b, name)
		harness.Shoal(b, manager, "volume", "rm", name)
		emptyTrash(b, d.Site)
	}()
	client := func(script string) string {
		out, err := manager.Docker(b.Context(), "exec", "clients", "sh", "-ec", script)
		harness.Must(b, err)
		return out
	}
	d.Eventually(b, `psql -d "$DB" -c 'select 1'`)
	client(fmt.Sprintf(`pgbench -i -q -I dtGvp -s %d "$DB tcp_user_timeout=0" 2>&1; psql -d "$DB tcp_user_timeout=0" -c checkpoint`, scale))

	every := harness.BenchTime(b, time.Minute)
	harness.Shoal(b, manager, "volume", "update", "--standby-every", every.String(), name)
	awaitCopies(b, d, name, 2) // the first two are whole copies
	before := strings.Count(leaderLog(b, d), "refreshed the standby copy of "+name)
	log := client(fmt.Sprintf(`rm -f /tmp/log.*; pgbench -n -c 2 -R 20 -T %.0f -l --log-prefix /tmp/log "$DB" >/dev/null 2>&1; cat /tmp/log.*`,
		refreshes*every.Seconds()))
	if done := strings.Count(leaderLog(b, d), "refreshed the standby copy of "+name) - before; done < refreshes-1 {
		b.Errorf("%s: only %d refreshes ended during the measurement", name, done)
	}
	return longestLatencies(b, log, every)
}

func leaderLog(b *testing.B, d *database) string { return d.Leader(b, d.Host(1)).Daemon().Log(100000) }

func awaitCopies(b *testing.B, d *database, name string, count int) {
	b.Helper()
	var seen []time.Time
	for began := time.Now(); len(seen) < count; harness.Hold(b, time.Second) {
		v, err := d.api.InspectVolume(b.Context(), name)
		harness.Must(b, err)
		if !v.StandbyAt.IsZero() && !slices.ContainsFunc(seen, v.StandbyAt.Equal) {
			seen = append(seen, v.StandbyAt)
		}
		if time.Since(began) > 10*time.Minute {
			b.Fatalf("%s has had %d standby copies, want %d", name, len(seen), count)
		}
	}
}

// longestLatencies reads pgbench's log, whose latencies count from when a transaction was due.
func longestLatencies(b *testing.B, log string, period time.Duration) []float64 {
	b.Helper()
	longest := make([]float64, refreshes)
	var first float64
	for line := range strings.Lines(log) {
		fields := strings.Fields(line)
		microseconds, err := strconv.ParseFloat(fields[2], 64)
		harness.Must(b, err)
		at, err := strconv.ParseFloat(fields[4], 64)
		harness.Must(b, err)
		if first == 0 {
			first = at
		}
		i := min(int((at-first)/period.Seconds()), refreshes-1)
		longest[i] = max(longest[i], microseconds/1000)
	}
	return longest
}
