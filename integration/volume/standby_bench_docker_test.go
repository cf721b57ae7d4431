//go:build docker

package volume

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/integration/harness"
)

// measuredRefreshes is how many refreshes of the standby copy are measured for each database.
const measuredRefreshes = 3

// BenchmarkStandbyStall measures the longest transaction of pgbench around each refresh of a standby copy, for
// 4 GiB and for 64 MiB. Checkpoints run all the time, so the data files change as in a database that has been up for long.
func BenchmarkStandbyStall(b *testing.B) {
	const scalePerGiB = 68
	d := newDatabaseSite(b, 3)
	harness.Shoal(b, d.Host(1), "volume", "class", "create", "--driver", "xfs", "xfs")
	for _, class := range []string{"xfs", "local"} {
		b.Run(class, func(b *testing.B) {
			figures := harness.Figures{}
			figures["stall-small"], figures["pause-small"] = standbyStalls(b, d, class, "1G", 4)
			figures["stall-large"], figures["pause-large"] = standbyStalls(b, d, class, "7G", harness.Setting(b, "SHOAL_GIB", 4)*scalePerGiB)
			figures.Report(b, 1, "ms")
			b.ReportMetric(harness.Median(figures["stall-large"])/harness.Median(figures["stall-small"]), "ratio")
		})
	}
}

// standbyStalls returns the longest latency and the pause of each refresh, in milliseconds.
func standbyStalls(b *testing.B, d *database, class, size string, scale int) (stalls, pauses []float64) {
	b.Helper()
	manager := d.Host(1)
	name := fmt.Sprint(class, scale)
	harness.Shoal(b, manager, "volume", "create", "--class", class, "--size", size, "--access", "single-writer", name)
	harness.Shoal(b, manager, "service", "create", "--no-resolve-image", "--name", name, "--user", "nobody", "--stop-signal", "KILL",
		"--constraint", "node.hostname!=h1", "--mount", "src="+name+",dst=/data", "--publish", "0.0.0.0:5432:5432", dbImage, "sh", "-ec",
		"initdb -U postgres /data/pg; echo 'host all all all trust' >>/data/pg/pg_hba.conf; "+
			"exec postgres -D /data/pg -h '*' -k /tmp -c checkpoint_timeout=30s")
	client := func(script string) string {
		out, err := manager.Docker(b.Context(), "exec", "clients", "sh", "-ec", script)
		harness.Must(b, err)
		return out
	}
	d.Eventually(b, `psql -d "$DB" -c 'select 1'`)
	client(fmt.Sprintf(`pgbench -i -q -I dtGvp -s %d "$DB tcp_user_timeout=0" 2>&1; psql -d "$DB tcp_user_timeout=0" -c checkpoint`, scale))

	harness.Shoal(b, manager, "volume", "update", "--standby-every", harness.BenchTime(b, time.Minute).String(), name)
	last := awaitRefresh(b, d, name, awaitRefresh(b, d, name, volumespec.Operation{})) // the first two are whole copies
	client(`rm -f /tmp/log.*; pgbench -n -c 2 -R 20 -T 86400 -l --log-prefix /tmp/log "$DB tcp_user_timeout=0" >/tmp/out 2>&1 & echo $! >/tmp/pid`)
	var ends []time.Time
	for range measuredRefreshes {
		last = awaitRefresh(b, d, name, last)
		ends = append(ends, time.Now())
		pauses = append(pauses, harness.Milliseconds(last.Downtime))
	}
	client("kill -ALRM $(cat /tmp/pid)") // ends it like its time limit
	d.Eventually(b, `case "$(cat /tmp/out)" in *"tps = "*) ;; *) false; esac`)
	stalls = longestLatencies(b, client("cat /tmp/log.*"), ends)

	harness.Shoal(b, manager, "service", "rm", name)
	d.AwaitEmpty(b, name)
	harness.Shoal(b, manager, "volume", "rm", name)
	emptyTrash(b, d.Site)
	return stalls, pauses
}

// awaitRefresh returns the first refresh of a volume's standby copy that ends after the previous one.
func awaitRefresh(b *testing.B, d *database, name string, previous volumespec.Operation) volumespec.Operation {
	b.Helper()
	for began := time.Now(); time.Since(began) < 10*time.Minute; harness.Hold(b, time.Second) {
		operations, err := d.api.ListVolumeOperations(b.Context())
		harness.Must(b, err)
		for _, op := range operations {
			isNext := op.Type == "standby" && op.Volumes[0] == name && op.CreatedAt.After(previous.CreatedAt)
			if !isNext || !op.Done {
				continue
			}
			if op.Error != "" {
				b.Fatalf("refresh of %s: %s", name, op.Error)
			}
			b.Logf("%s: refreshed in %s, with a pause of %s", name, time.Since(op.CreatedAt).Round(time.Second), op.Downtime)
			return op
		}
	}
	b.Fatalf("the standby copy of %s was not refreshed", name)
	return previous
}

// longestLatencies returns the longest latency in pgbench's log up to each end. Latencies count from when a transaction was due.
func longestLatencies(b *testing.B, log string, ends []time.Time) []float64 {
	b.Helper()
	longest := make([]float64, len(ends))
	period := 0
	for line := range strings.Lines(log) {
		fields := strings.Fields(line)
		microseconds, err := strconv.ParseFloat(fields[2], 64)
		harness.Must(b, err)
		second, err := strconv.ParseInt(fields[4], 10, 64)
		harness.Must(b, err)
		if period < len(ends)-1 && second > ends[period].Unix() {
			period++
		}
		longest[period] = max(longest[period], microseconds/1000)
	}
	return longest
}
