//go:build docker

package observer

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// dropLedger returns a time after the last commit of a row, and before that of the drop.
func (r *replicated) dropLedger(t testing.TB) string {
	t.Helper()
	moment := r.query(t, "BEGIN", "LOCK ledger", "SELECT clock_timestamp()", "DROP TABLE ledger", "COMMIT")
	r.closeWALFile(t)
	return moment
}

// restoreDroppedTable gets back every acknowledged row: from a copy, and by replacing the database.
func restoreDroppedTable(t *testing.T, r *replicated) {
	r.bucket.loseFirstHistory(t)
	r.query(t, slowTable)
	moment := r.dropLedger(t)
	stanzas := r.bucket.stanzas(t)
	install := slices.Concat([]string{"app", "install", "copy", r.bundle, "--set", "replicas=1,archive.write=false,restore.from=db"}, r.archive)
	out, code := harness.ExitCode(t, r.Host(1), append(install, "--set", "restore.time=2020-01-01T00:00")...)
	if code == 0 {
		t.Error("a time outside the archive was accepted")
	}
	harness.Contains(t, out, "2020-01-01T00:00:00Z is outside the archive", stanzas[0]+": from 20")

	r.closeWALFile(t)
	shoal := harness.ShoalBin(t) + " -H unix://" + r.Host(1).ShoalSocket()
	out = harness.OnHost(t, r.Host(1), "%s %s --set 'restore.time=%s' 2>&1", shoal, strings.Join(install, " "), moment)
	harness.Contains(t, out, "restored "+stanzas[0]+" as of its commit at "+moment[:len(time.DateOnly)])
	harness.OnHost(t, r.Host(1), "%s exec copy_postgres-ha-backup pg_dump --table ledger app | %[1]s exec -i %s psql -1 app", shoal, backupService)
	r.check(t, r.Hosts()...)
	r.shoal(t, "app", "uninstall", "copy")
	if now := r.bucket.stanzas(t); !slices.Equal(now, stanzas) {
		t.Errorf("the copy has written to the archive: %v", now)
	}

	moment = r.dropLedger(t)
	interruptRestores(t, r, moment)
	restoreInPlace(t, r, moment)
}

// restoreInPlace replaces the database with its state at a time, which must have every acknowledged row.
func restoreInPlace(t *testing.T, r *replicated, moment string) {
	out := r.shoal(t, "run", backupService, "postgres-ha", "restore", "--time", moment)
	harness.Contains(t, out, "restored database app from "+r.bucket.stanzas(t)[0], "app_before_")
	r.check(t, r.Hosts()...)
	if left := r.query(t, "SELECT datname FROM pg_database WHERE datname LIKE 'postgres_ha%'"); left != "" {
		t.Errorf("the restores have left %s", left)
	}
}

// slowTable cannot be loaded while a session of the database postgres is called "hold".
const slowTable = `
CREATE FUNCTION slow(int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
	WHILE EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'hold') LOOP
		PERFORM pg_sleep(0.1), pg_stat_clear_snapshot();
	END LOOP;
	RETURN $1;
END $$;
CREATE TABLE orders (id int CHECK (slow(id) > 0));
INSERT INTO orders SELECT generate_series(1, 1000)`

// interruptRestores stops a restore at each step. The database must keep a row that is newer than the restored time.
func interruptRestores(t *testing.T, r *replicated, moment string) {
	r.query(t, "INSERT INTO orders VALUES (1001)")
	const kill = `kill -KILL $(cat /tmp/restore.pid)`
	type interruption struct{ name, holder, reached, command string }
	const isLoading = `psql -Atc "SELECT query FROM pg_stat_activity WHERE wait_event = 'PgSleep'" | grep -q COPY`
	interruptions := []interruption{
		{"recovery", "", "test -e /backup/restoring/data", kill},
		{"loading", "hold", isLoading, kill},
		{"switch", "lock", `psql -Atc "SELECT query FROM pg_stat_activity WHERE wait_event = 'object'" | grep -q RENAME`, kill},
		{"hand-over", "hold", isLoading, ""},
	}
	for _, each := range interruptions {
		r.shoal(t, "exec", backupService, "timeout", "150", "sh", "-ec", fmt.Sprintf(`
			PGAPPNAME=%s psql -c "BEGIN; COMMENT ON DATABASE app IS ''; SELECT pg_sleep(150)" >/dev/null 2>&1 &
			postgres-ha restore --time '%s' >/tmp/restore.log 2>&1 &
			echo $! >/tmp/restore.pid
			until %s; do kill -0 $! || { cat /tmp/restore.log; exit 1; }; sleep 0.1; done
			%s`, each.holder, moment, each.reached, each.command))
		if each.command == "" {
			r.handOver(t, r.awaitPrimary(t))
		}
		r.shoal(t, "exec", backupService, "psql", "-c", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'BEGIN; COMMENT%'")
		if count := r.query(t, "SET ROLE app", "SELECT count(*) FROM pg_database WHERE datname = 'app' AND datconnlimit = -1"); count != "1" {
			t.Fatalf("after an interrupted %s, the application cannot connect", each.name)
		}
		if count := r.query(t, "SELECT count(*) FROM orders"); count != "1001" {
			t.Fatalf("after an interrupted %s, the database has %s orders", each.name, count)
		}
	}
}

// restoreDump follows the manual after a table was dropped.
func restoreDump(t *testing.T, r *replicated) {
	counts := map[*lab.Host]int{}
	for h, w := range r.writers {
		counts[h] = w.count(t)
	}
	backUp := func() {
		harness.WaitFor(t, "a backup", func() (string, bool) {
			out, err := r.Host(1).Shoal(t.Context(), "volume", "backup", backupService, "--repo", "offsite")
			return fmt.Sprint(out, err), err == nil
		})
	}
	backUp()
	r.shoal(t, "volume", "verify", backupService)
	harness.Contains(t, r.shoal(t, "volume", "backups", backupService, "--repo", "offsite"), "command passed")
	r.dropLedger(t)
	r.shoal(t, "volume", "restore", backupService, "--repo", "offsite")

	r.shoal(t, "volume", "snapshot", "create", backupService, "precaution")
	out, code := harness.ExitCode(t, r.Host(1), "exec", backupService, "postgres-ha", "restore")
	if code == 0 || !strings.Contains(out, "no dump has been fetched") {
		t.Fatalf("the dump of the damaged database was not refused: %s", out)
	}

	r.shoal(t, "volume", "restore", backupService, "--repo", "offsite")
	for h, w := range r.writers {
		w.forgetAfter(t, counts[h])
	}
	harness.Contains(t, r.shoal(t, "exec", backupService, "postgres-ha", "restore"), "restored database app from the dump of 20", "app_before_")
	r.check(t, r.Hosts()...)
}

// loseAllHosts turns them off, and returns the rows that were acknowledged more than a minute earlier.
func loseAllHosts(t *testing.T, r *replicated) (rows []string) {
	for _, w := range r.writers {
		rows = append(rows, w.acknowledged(t)...)
	}
	last := r.query(t, "SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
	began := time.Now()
	harness.WaitFor(t, "these rows to be archived, or a minute", func() (string, bool) {
		isArchived := r.query(t, "SELECT last_archived_wal >= '"+last+"' FROM pg_stat_archiver") == "t"
		return "", isArchived || time.Since(began) >= time.Minute
	})
	for _, h := range r.Hosts() {
		harness.Must(t, h.PowerOff())
	}
	return rows
}

// restoreOnNewHost installs a single server under the lost release's name, with only the archive and its secrets.
func restoreOnNewHost(t *testing.T, b *bucket, bundle string, rows []string) {
	origin := b.stanzas(t)
	r := prepareHosts(t, 1, b, bundle)
	r.shoal(t, "volume", "class", "create", "--driver", "xfs", "limited")
	r.install(t, "db", "--set", "replicas=1,restore.time=latest,storage.class=limited,storage.size=800M")
	restored := r.query(t, "TABLE ledger")
	missing := slices.DeleteFunc(slices.Clone(rows), func(id string) bool { return strings.Contains(restored, id) })
	t.Logf("%d of %d rows were restored", len(rows)-len(missing), len(rows))
	if len(missing) > 0 {
		t.Errorf("row %s is missing", missing[0])
	}
	r.awaitBaseBackup(t, len(origin)+1)
	now := b.stanzas(t)
	if len(now) != len(origin)+1 {
		t.Fatalf("the archive had %v and has %v, but the restored database needs a stanza of its own", origin, now)
	}
	t.Run("DroppedDatabase", func(t *testing.T) { restoreDroppedDatabase(t, r) })
	t.Run("StalledArchive", func(t *testing.T) { stallArchive(t, r, now[len(now)-1]) })
}

// restoreDroppedDatabase needs an idle server, on which the drop has the first commit after the time.
func restoreDroppedDatabase(t *testing.T, r *replicated) {
	t.Helper()
	r.query(t, "CREATE DATABASE gone", `\connect gone`, "CREATE TABLE answer AS SELECT 42")
	moment := r.query(t, "SELECT pg_sleep(1)::text || clock_timestamp()", "DROP DATABASE gone")
	harness.WaitFor(t, "the drop to be archived", func() (string, bool) {
		r.closeWALFile(t)
		out, err := r.Host(1).Shoal(t.Context(), "exec", backupService, "postgres-ha", "times")
		return out, err == nil && strings.TrimSpace(out[strings.LastIndex(out, " "):]) > strings.Replace(moment, " ", "T", 1)
	})
	r.shoal(t, "exec", backupService, "postgres-ha", "restore", "--time", moment, "gone")
	if answer := r.query(t, `\connect gone`, "TABLE answer"); answer != "42" {
		t.Errorf("the restored table has %q", answer)
	}
}

// loseAllVolumes leaves the release with nothing but its archive, from which it must restore itself.
func loseAllVolumes(t *testing.T, r *replicated) {
	counts := map[*lab.Host]int{}
	for h, w := range r.writers {
		counts[h] = w.count(t)
	}
	r.closeWALFile(t)
	var volumes []string
	for _, h := range r.Hosts() {
		volumes = append(volumes, r.volumeOn(t, h))
	}
	r.shoal(t, "service", "scale", serverService+"=0")
	r.AwaitEmpty(t, serverService)
	for _, volume := range volumes {
		r.shoal(t, "volume", "rebind", volume, "--empty")
	}
	for h, w := range r.writers {
		w.forgetAfter(t, counts[h])
	}
	r.shoal(t, "service", "scale", serverService+"=3")
	r.awaitPrimary(t)
	r.check(t, r.Hosts()...)
}

// TestSingleDatabaseGrows archives one server on a shared volume, and then gives it standbys.
func TestSingleDatabaseGrows(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := prepareReplicated(t, hostCount, newBucket(t))
	share := filepath.Join(r.Dir(), "share")
	harness.Must(t, os.Mkdir(share, 0o755))
	r.shoal(t, "volume", "class", "create", "--driver", "shared", "--path", share, "nas")
	r.shoal(t, "volume", "create", "--class", "nas", "--access", "many", "--owner", "5432:5432", "archive")
	r.archive = []string{"--set", "archive.volume=archive,archive.passwordSecretName=password"}
	r.install(t, "db", "--set", fmt.Sprint("replicas=1,proxy.port=0.0.0.0:", databasePort))
	r.startWriters(t)
	r.awaitBaseBackup(t, 1)
	harness.OnHost(t, r.Host(1), "echo rotated | %s -H unix://%s secret set db_postgres-ha-superuser-password -", harness.ShoalBin(t), r.Host(1).ShoalSocket())

	r.shoal(t, "app", "upgrade", "db", r.bundle, "--reuse-values", "--set", "replicas=3")
	harness.Contains(t, r.shoal(t, "exec", backupService, "cat", "/run/secrets/superuser-password"), "rotated")
	r.handOver(t, r.awaitPrimary(t))
	r.shoal(t, "exec", backupService, "postgres-ha", "restore", "--time", r.dropLedger(t))
	r.check(t, r.Hosts()...)
}
