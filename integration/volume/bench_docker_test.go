//go:build docker

package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// BenchmarkClaimPgbench compares pgbench on a default claim with a plain volume on the
// same host.
func BenchmarkClaimPgbench(b *testing.B) {
	d := newDatabaseSite(b, 1)
	h := d.Host(2)
	harness.Must(b, d.api.CreateClaim(b.Context(), volumespec.Claim{Name: "claim"}))
	var ways []harness.Way
	for _, name := range []string{"plain", "claim"} {
		harness.Shoal(b, d.Host(1), "service", "create", "--no-resolve-image", "--name", name, "--constraint", "node.hostname=="+h.Name, "--user", "nobody",
			"--mount", "src="+name+",dst=/data", dbImage, "sh", "-ec", "initdb -U postgres /data/pg; exec postgres -D /data/pg -k /tmp")
		id := d.Converged(b, d.Host(1), name, 1)[0].Status.ContainerStatus.ContainerID
		pgbench := func(args ...string) (string, error) {
			return h.Docker(b.Context(), append([]string{"exec", "-e", "PGDATABASE=postgres", id, "pgbench", "-h", "/tmp", "-U", "postgres"}, args...)...)
		}
		harness.WaitFor(b, "pgbench's tables", func() (string, bool) {
			_, err := pgbench("-i", "-q", "-s", "5")
			return fmt.Sprint(err), err == nil
		})
		ways = append(ways, harness.Way{Name: name, Measure: func(seconds string) float64 {
			duration, err := strconv.ParseFloat(seconds, 64)
			harness.Must(b, err)
			out, err := pgbench("-c", "4", "-T", strconv.Itoa(max(int(duration), 1)))
			harness.Must(b, err)
			return numberAfter(b, "tps =", out)
		}})
	}
	f := harness.Interleave(b, 50*time.Second, ways...)
	f.Report(b, 1, "tps")
	b.ReportMetric(f.Ratio("claim", "plain"), "claim/plain")
}

func numberAfter(b *testing.B, label, text string) float64 {
	b.Helper()
	match := regexp.MustCompile(label + `\s*([\d.]+)`).FindStringSubmatch(text)
	if match == nil {
		b.Fatalf("no %q in %s", label, text)
	}
	n, err := strconv.ParseFloat(match[1], 64)
	harness.Must(b, err)
	return n
}

// BenchmarkVolumeMove moves 1 GiB that a task has mounted. The baseline runs the same two
// rsync passes and a flush between the same hosts, without TLS and without a task.
func BenchmarkVolumeMove(b *testing.B) {
	s := harness.FormSite(b, 3, 1)
	h1, api := s.Host(1), harness.Client(b, s.Host(1))
	harness.Shoal(b, h1, "service", "create", "--no-resolve-image", "--name", "web", "--constraint", "node.hostname!=h1", "--mount", "src=data,dst=/data", harness.Image)
	s.Converged(b, h1, "web", 1)
	place := func() (source, target *lab.Host, dir string) {
		v, err := api.InspectVolume(b.Context(), "data")
		harness.Must(b, err)
		source = s.ByName(v.Node)
		info, err := s.Engines[source].VolumeInspect(b.Context(), "data")
		harness.Must(b, err)
		return source, harness.Others(s.Hosts()[1:], source)[0], info.Mountpoint
	}
	fill := func(files int) {
		source, _, dir := place()
		_, err := source.Run(b.Context(), "sh", "-ec", `for i in $(seq $1); do head -c 16M /dev/urandom >"$0/$i"; done; sync -f "$0"`, dir, strconv.Itoa(files))
		harness.Must(b, err)
	}
	var downtimes []time.Duration
	move := func(string) float64 {
		began := time.Now()
		op := succeeds(b, api)(api.MoveVolume(b.Context(), "data", volumespec.Move{}))
		took := time.Since(began)
		downtimes = append(downtimes, op.Downtime)
		emptyTrash(b, s)
		return harness.Milliseconds(took)
	}
	fill(4)
	move("")
	move("")
	small := peakMemory(b, s)
	fill(64)
	downtimes = nil
	f := harness.Interleave(b, 0, harness.Way{Name: "shoal", Measure: move}, harness.Way{Name: "rsync", Measure: func(string) float64 {
		source, target, dir := place()
		return harness.Milliseconds(rsyncDirectly(b, source, target, dir))
	}})
	f.Report(b, 1000, "s")
	b.ReportMetric(f.Ratio("shoal", "rsync"), "shoal/rsync")
	b.ReportMetric(harness.Median(downtimes).Seconds(), "s-downtime")
	b.ReportMetric(small, "MiB-peak-after-64MiB")
	b.ReportMetric(peakMemory(b, s), "MiB-peak-after-1GiB")
}

// emptyTrash deletes the old copies, so that this does not overlap the next measurement.
func emptyTrash(b *testing.B, s *harness.Site) {
	b.Helper()
	api := harness.Client(b, s.Host(1))
	harness.WaitFor(b, "an empty trash", func() (string, bool) {
		trash, err := api.ListVolumes(b.Context(), true)
		for _, v := range trash {
			if v.Phase == volumespec.Trashed {
				harness.Must(b, api.RemoveVolume(b.Context(), v.ID, true))
			}
		}
		return fmt.Sprint(trash, err), err == nil && len(trash) == 0
	})
	_, err := s.Host(1).Run(b.Context(), "sync", "-f", s.Dir())
	harness.Must(b, err)
}

// peakMemory returns the highest resident size that any daemon has had, in MiB.
func peakMemory(b *testing.B, s *harness.Site) (peak float64) {
	b.Helper()
	for _, h := range s.Hosts() {
		peak = max(peak, harness.MemoryOf(b, h.Daemon()).Peak)
	}
	return peak
}

func rsyncDirectly(b *testing.B, source, target *lab.Host, dir string) time.Duration {
	b.Helper()
	config, to, url := filepath.Join(source.Dir, "rsyncd.conf"), filepath.Join(target.Dir, "baseline"), "rsync://"+source.Addr+"/data/"
	harness.Must(b, os.WriteFile(config, []byte("reverse lookup = no\n[data]\nuid = 0\ngid = 0\nnumeric ids = yes\npath = "+dir+"\n"), 0o600))
	server, err := source.Start(b.Context(), "rsyncd", "rsync", "--daemon", "--no-detach", "--address", source.Addr, "--config", config)
	harness.Must(b, err)
	harness.WaitFor(b, "the rsync daemon", func() (string, bool) {
		_, err := target.Run(b.Context(), "rsync", url)
		return fmt.Sprint(err), err == nil
	})
	began := time.Now()
	_, err = target.Run(b.Context(), "sh", "-ec", `for flag in "" -c; do rsync -aHAXS --numeric-ids --delete --modify-window=-1 $flag "$0" "$1"; done; sync -f "$1"`, url, to)
	took := time.Since(began)
	harness.Must(b, err)
	harness.Must(b, server.Stop(b.Context()))
	_, err = target.Run(b.Context(), "sh", "-ec", `rm -r "$0"; sync -f "${0%/*}"`, to)
	harness.Must(b, err)
	return took
}
