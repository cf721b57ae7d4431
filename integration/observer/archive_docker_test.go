//go:build docker

package observer

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

const (
	archiveJob = "db_postgres-ha-archive"
	waitingWAL = "SELECT name FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"
)

// bucket is the S3 server of an archive. It can outlive a cluster.
type bucket struct {
	backend    *s3mem.Backend
	isRefusing atomic.Bool
	stall      sync.RWMutex // requests wait while it is locked
}

func newBucket(t testing.TB) *bucket {
	t.Helper()
	b := &bucket{backend: s3mem.New()}
	harness.Must(t, b.backend.CreateBucket("backups"))
	return b
}

// serve returns the chart's values for an archive in the bucket. The secrets are those of createRepository.
func (b *bucket) serve(t testing.TB, s *harness.Site) []string {
	t.Helper()
	s3 := gofakes3.New(b.backend).Server()
	url, caFile := s.ServeTLS(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.isRefusing.Load() {
			http.Error(w, "the key has expired", http.StatusForbidden)
			return
		}
		b.stall.RLock()
		defer b.stall.RUnlock()
		s3.ServeHTTP(w, r)
	}))
	return []string{
		"--set", "archive.url=s3:" + url + "/backups/postgres,archive.passwordSecretName=password,archive.credentialsSecretName=keys",
		"--set-file", "archive.ca=" + caFile,
	}
}

// stanzas returns NAME/STANZA for each database that has archived anything.
func (b *bucket) stanzas(t testing.TB) (stanzas []string) {
	t.Helper()
	objects, err := b.backend.ListBucket("backups", nil, gofakes3.ListBucketPage{})
	harness.Must(t, err)
	for _, object := range objects.Contents {
		parts := strings.Split(object.Key, "/") // postgres/NAME/archive/STANZA/...
		stanzas = append(stanzas, parts[1]+"/"+parts[3])
	}
	slices.Sort(stanzas)
	return slices.Compact(stanzas)
}

// loseFirstHistory has the effect of a failover while archiving was turned off.
func (b *bucket) loseFirstHistory(t testing.TB) {
	t.Helper()
	key := "postgres/" + strings.Replace(b.stanzas(t)[0], "/", "/archive/", 1) + "/17-1/00000002.history"
	_, err := b.backend.HeadObject("backups", key)
	harness.Must(t, err)
	_, err = b.backend.DeleteObject("backups", key)
	harness.Must(t, err)
}

// awaitBaseBackup waits until a release can restore the present.
func (r *replicated) awaitBaseBackup(t testing.TB, stanzas int) {
	t.Helper()
	harness.WaitFor(t, "a base backup", func() (string, bool) {
		out, err := r.Host(1).Shoal(t.Context(), "exec", backupService, "postgres-ha", "times")
		names := map[string]bool{} // a stanza can have several ranges
		for line := range strings.Lines(out) {
			name, _, _ := strings.Cut(line, ": from ")
			names[strings.TrimSpace(name)] = true
		}
		return out, err == nil && len(names) >= stanzas
	})
}

// closeWALFile returns once the primary has a complete WAL file to archive.
func (r *replicated) closeWALFile(t testing.TB) {
	t.Helper()
	r.query(t, "SELECT pg_current_xact_id()", "SELECT pg_switch_wal()")
}

// checkDecisions runs the tests of the image's functions that need no live server.
func checkDecisions(t *testing.T, r *replicated) {
	tests, err := os.ReadFile(filepath.Join("testdata", "archive_test.py"))
	harness.Must(t, err)
	r.shoal(t, "exec", backupService, "python3", "-c", string(tests))
}

// failArchive refuses all requests, also while the primary hands over. The archive must have no gap afterwards.
func failArchive(t *testing.T, r *replicated) {
	r.bucket.isRefusing.Store(true)
	r.closeWALFile(t)
	primary := r.awaitPrimary(t)
	harness.WaitFor(t, "a failed check of the archive", func() (string, bool) {
		_, _ = r.onServer(t, primary, "sh", "-c", "touch -d -5min /data/postgres/pg_wal/archive_status/*.ready")
		out, code := harness.ExitCode(t, r.Host(1), "job", "run", "--wait", archiveJob)
		return out, code != 0 && strings.Contains(out, "WAL files have waited") && strings.Contains(out, "the key has expired")
	})
	harness.WaitFor(t, "the problem", func() (string, bool) {
		out, _ := harness.ExitCode(t, r.Host(1), "problems")
		return out, strings.Contains(out, "job "+archiveJob+" failed")
	})
	r.handOver(t, primary)
	r.check(t, r.Hosts()...)

	r.bucket.isRefusing.Store(false)
	r.closeWALFile(t)
	harness.WaitFor(t, "a passed check of the archive", func() (string, bool) {
		out, code := harness.ExitCode(t, r.Host(1), "job", "run", "--wait", archiveJob)
		return out, code == 0
	})
	r.closeWALFile(t)
	for _, h := range r.Hosts() { // the earlier failovers have left each with its own copy of an incomplete file
		harness.WaitFor(t, "all WAL of "+h.Name+" to be archived", func() (string, bool) {
			waiting, err := r.sql(t, h, waitingWAL)
			return fmt.Sprint(waiting, err), err == nil && waiting == ""
		})
	}
	if times := r.shoal(t, "exec", backupService, "postgres-ha", "times"); strings.Count(times, ": from ") != 1 {
		t.Errorf("the archive has a gap:\n%s", times)
	}
}

// stallArchive writes more WAL than a volume of 800 MB holds, while S3 does not respond.
func stallArchive(t *testing.T, r *replicated, stanza string) {
	awaitFailedCheck := func(reason string) {
		harness.WaitFor(t, reason, func() (string, bool) {
			out, code := harness.ExitCode(t, r.Host(1), "job", "run", "--wait", archiveJob)
			return out, code != 0 && strings.Contains(out, reason)
		})
	}

	r.bucket.stall.Lock()
	resume := sync.OnceFunc(r.bucket.stall.Unlock)
	defer resume()
	r.query(t, slices.Repeat([]string{"SELECT pg_current_xact_id(), pg_sleep(1)", "SELECT pg_switch_wal()"}, 55)...)
	awaitFailedCheck("cannot be restored: the archive does not respond")
	r.shoal(t, "exec", serverService, "mkdir", "/data/space") // the next base backup also has a tablespace
	r.query(t, "CREATE TABLESPACE space LOCATION '/data/space'", "CREATE TABLE answer TABLESPACE space AS SELECT 42")

	resume()
	awaitFailedCheck("the archive works again, but lacks the WAL")
	r.shoal(t, "exec", backupService, "postgres-ha", "restore", "--from", stanza, "--time", "latest", "app")
	if answer := r.query(t, "TABLE answer"); answer != "42" {
		t.Errorf("the restored table has %q", answer)
	}
}

func (r *replicated) handOver(t testing.TB, primary *lab.Host) {
	t.Helper()
	candidate, err := r.onServer(t, harness.Others(r.Hosts(), primary)[0], "uname", "-n")
	harness.Must(t, err)
	out, err := r.onServer(t, primary, "patronictl", "switchover", "--force", "--candidate", candidate)
	harness.Must(t, err)
	harness.Contains(t, out, "Successfully switched over")
	if r.awaitPrimary(t) == primary {
		t.Fatalf("%s is still the primary", primary.Name)
	}
}

// BenchmarkArchiving compares pgbench on two releases of one cluster, of which one archives.
func BenchmarkArchiving(b *testing.B) {
	r := prepareReplicated(b, hostCount, newBucket(b))
	r.install(b, "db")
	r.shoal(b, "app", "install", "plain", r.bundle)
	r.awaitBaseBackup(b, 1)
	way := func(name, release string) harness.Way {
		service := release + "_postgres-ha-backup"
		r.shoal(b, "exec", service, "pgbench", "--initialize", "--scale", "10", "app")
		return harness.Way{Name: name, Measure: func(seconds string) float64 {
			whole, _, _ := strings.Cut(seconds, ".")
			rate := transactionRate(b, r.shoal(b, "exec", service, "pgbench", "--client", "8", "--time", whole, "app"))
			// What remains to be archived must not slow the baseline.
			harness.WaitFor(b, "all WAL to be archived", func() (string, bool) {
				out := r.shoal(b, "exec", service, "psql", "-Atc", waitingWAL)
				return out, strings.TrimSpace(out) == ""
			})
			harness.Hold(b, standbyDelay)
			return rate
		}}
	}
	figures := harness.Interleave(b, harness.Rounds*benchmarkRound, way("archiving", "db"), way("plain", "plain"))
	figures.Report(b, 1, "tps")
	b.ReportMetric(figures.Ratio("archiving", "plain"), "ratio")
}

const (
	benchmarkRound = 30 * time.Second
	// standbyDelay is a little longer than a standby waits before it compares its WAL file with the archive.
	standbyDelay = 12 * time.Second
)

func transactionRate(t testing.TB, pgbenchOutput string) float64 {
	t.Helper()
	_, rest, _ := strings.Cut(pgbenchOutput, "tps = ")
	number, _, _ := strings.Cut(rest, " ")
	rate, err := strconv.ParseFloat(number, 64)
	harness.Must(t, err)
	return rate
}
