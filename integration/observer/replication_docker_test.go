//go:build docker

package observer

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// disruption happens to the primary's host.
type disruption struct {
	name         string
	begin, end   func(testing.TB, *replicated, *lab.Host)
	isInShortRun bool
}

func disruptions() []disruption {
	call := func(method func(*lab.Host) error) func(testing.TB, *replicated, *lab.Host) {
		return func(t testing.TB, _ *replicated, h *lab.Host) { harness.Must(t, method(h)) }
	}
	return []disruption{
		{name: "Freeze", begin: call((*lab.Host).Freeze), end: call((*lab.Host).Thaw), isInShortRun: true},
		{name: "Upgrade", begin: upgradeReplicated, end: checkParameter},
		{name: "PowerOff", begin: call((*lab.Host).PowerOff), end: bootWithWriter},
		{name: "Cut", begin: call((*lab.Host).Cut), end: call((*lab.Host).Heal)},
		{name: "Drain", begin: drainWithNewSlot, end: activateAndDropSlot},
	}
}

// run checks that no client loses an acknowledged row, and returns for how long those on the other hosts could not write.
func (d disruption) run(t testing.TB, r *replicated) (gap time.Duration) {
	t.Helper()
	primary := r.awaitPrimary(t)
	others := harness.Others(r.Hosts(), primary)
	counts := map[*lab.Host]int{}
	for _, h := range others {
		counts[h] = r.writers[h].count(t)
	}
	d.begin(t, r, primary)
	r.awaitWrites(t, others)
	r.check(t, others...)
	d.end(t, r, primary)
	r.AwaitReady(t, others[0], hostCount)
	r.awaitPrimary(t)
	r.check(t, r.Hosts()...)
	for _, h := range others {
		gap = max(gap, r.writers[h].longestGap(t, counts[h]))
	}
	return gap
}

func (r *replicated) awaitWrites(t testing.TB, hosts []*lab.Host) {
	t.Helper()
	for _, h := range hosts {
		r.writers[h].await(t)
	}
}

func bootWithWriter(t testing.TB, r *replicated, h *lab.Host) {
	t.Helper()
	harness.Boot(t, h)
	harness.EngineDocker(t, h, "start", r.writers[h].container)
}

// drainWithNewSlot has the primary hand over before a standby has looked at a slot that is being read.
func drainWithNewSlot(t testing.TB, r *replicated, h *lab.Host) {
	t.Helper()
	_, err := r.sql(t, h, "SELECT pg_create_logical_replication_slot('late', 'test_decoding', failover => true)")
	harness.Must(t, err)
	const consume = `while psql -c "SELECT pg_logical_slot_get_changes('late', NULL, NULL)"; do sleep 1; done`
	harness.EngineDocker(t, h, "exec", "--detach", r.ContainerOf(t, h, serverService), "sh", "-c", consume)
	r.shoal(t, "node", "drain", "--wait", h.Name)
}

func activateAndDropSlot(t testing.TB, r *replicated, h *lab.Host) {
	t.Helper()
	r.shoal(t, "node", "activate", h.Name)
	_, err := r.sql(t, r.awaitPrimary(t), "SELECT pg_drop_replication_slot('late')")
	harness.Must(t, err)
}

// upgradeReplicated changes a parameter and the servers' passwords. The primary must hand over once.
func upgradeReplicated(t testing.TB, r *replicated, _ *lab.Host) {
	t.Helper()
	const timeline = "SELECT ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int"
	want := r.query(t, timeline+" + 1")
	r.upgrades++
	values := "parameters.max_connections=%d,passwords.superuser=super:%[1]d,passwords.replication=réplication %[1]d,passwords.api=api-%[1]d"
	r.shoal(t, "app", "upgrade", "db", r.bundle, "--reuse-values", "--set", fmt.Sprintf(values, 100+r.upgrades))
	if got := r.query(t, timeline); got != want {
		t.Errorf("the upgrade has led to timeline %s instead of %s", got, want)
	}
}

func checkParameter(t testing.TB, r *replicated, _ *lab.Host) {
	t.Helper()
	for _, h := range r.Hosts() {
		if got, err := r.sql(t, h, "SHOW max_connections"); got != fmt.Sprint(100+r.upgrades) {
			t.Errorf("max_connections on %s is %s after upgrade %d: %v", h.Name, got, r.upgrades, err)
		}
	}
}

func TestReplicatedDatabaseLosesNoCommit(t *testing.T) {
	t.Parallel()
	b := newBucket(t)
	bundle := filepath.Join(t.TempDir(), "postgres-ha.bundle")
	var rows []string
	t.Run("ThreeHosts", func(t *testing.T) {
		r := newReplicated(t, b)
		exercise(t, r)
		if tiertest.Full() && !t.Failed() {
			harness.Must(t, os.Rename(r.bundle, bundle))
			rows = loseAllHosts(t, r)
		}
	})
	if len(rows) > 0 {
		t.Run("NewHost", func(t *testing.T) { restoreOnNewHost(t, b, bundle, rows) })
	}
}

func exercise(t *testing.T, r *replicated) {
	step := func(name string, do func(*testing.T, *replicated)) {
		if !t.Failed() {
			t.Run(name, func(t *testing.T) { do(t, r) })
		}
	}
	step("Decisions", checkDecisions)
	createFailoverSlot(t, r)
	for _, d := range disruptions() {
		if d.isInShortRun || tiertest.Full() {
			step(d.name, func(t *testing.T, r *replicated) {
				t.Log("writes resumed after", d.run(t, r))
				r.awaitSlots(t)
			})
		}
	}
	step("Slots", checkSlots)
	if !tiertest.Full() {
		step("PointInTime", func(t *testing.T, r *replicated) { restoreInPlace(t, r, r.dropLedger(t)) })
		return
	}
	step("FailingArchive", failArchive)
	step("DroppedTable", restoreDroppedTable)
	step("Dump", restoreDump)
	step("BadParameter", refuseBadParameter)
	step("PowerCut", cutAllPower)
	step("MissedWAL", missWAL)
	step("LostVolume", func(t *testing.T, r *replicated) { loseVolumes(t, r, r.awaitPrimary(t)) })
	step("TwoLostVolumes", func(t *testing.T, r *replicated) { loseVolumes(t, r, harness.Others(r.Hosts(), r.awaitPrimary(t))...) })
	step("AllLostVolumes", loseAllVolumes)
}

// createFailoverSlot returns once both standbys have the slot.
func createFailoverSlot(t *testing.T, r *replicated) {
	t.Helper()
	r.query(t, "SELECT pg_create_logical_replication_slot('changes', 'test_decoding', failover => true)")
	r.awaitSlots(t)
}

// awaitSlots consumes changes, because a standby copies a slot only at a position that it has not passed.
func (r *replicated) awaitSlots(t testing.TB) {
	t.Helper()
	for _, h := range r.Hosts() {
		harness.WaitFor(t, "the slots on "+h.Name, func() (string, bool) {
			r.query(t, "SELECT pg_log_standby_snapshot()", "SELECT count(*) FROM pg_logical_slot_get_changes('changes', NULL, NULL)")
			_, _ = r.sql(t, h, "SELECT pg_reload_conf()") // wakes the process that copies slots
			slots, err := r.sql(t, h, `SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots
				WHERE slot_name = 'kept' OR failover AND NOT temporary AND (synced OR NOT pg_is_in_recovery())`)
			return fmt.Sprint(slots, err), slots == "changes kept"
		})
	}
}

func checkSlots(t *testing.T, r *replicated) {
	r.awaitWrites(t, r.Hosts()[:1])
	harness.Contains(t, r.query(t, "SELECT data FROM pg_logical_slot_get_changes('changes', NULL, NULL)"), "table public.ledger: INSERT")
	r.query(t, "SELECT pg_drop_replication_slot('changes')")
}

// BenchmarkReplicatedDatabase reports the longest time in which a client on another host than the primary's could not write.
func BenchmarkReplicatedDatabase(b *testing.B) {
	r := newReplicated(b, newBucket(b))
	for _, d := range disruptions() {
		b.Run(d.name, func(b *testing.B) {
			var gaps []time.Duration
			for b.Loop() {
				gaps = append(gaps, d.run(b, r))
			}
			b.Log(gaps)
			b.ReportMetric(harness.Median(gaps).Seconds(), "s-without-writes")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func refuseBadParameter(t *testing.T, r *replicated) {
	out, code := harness.ExitCode(t, r.Host(1), "app", "upgrade", "db", r.bundle, "--reuse-values", "--set", "parameters.work_mem=lots")
	if code == 0 || !strings.Contains(out, `invalid value for parameter "work_mem"`) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	r.awaitPrimary(t)
	r.check(t, r.Hosts()...)
}

// cutAllPower starts the primary's host last.
func cutAllPower(t *testing.T, r *replicated) {
	primary := r.awaitPrimary(t)
	for _, h := range r.Hosts() {
		harness.Must(t, h.PowerOff())
	}
	others := harness.Others(r.Hosts(), primary)
	for _, h := range others {
		bootWithWriter(t, r, h)
	}
	r.awaitWrites(t, others)
	bootWithWriter(t, r, primary)
	r.awaitPrimary(t)
	r.check(t, r.Hosts()...)
}

// missWAL keeps a standby, and then a primary, away until the WAL that it needs is removed.
func missWAL(t *testing.T, r *replicated) {
	r.shoal(t, "app", "upgrade", "db", r.bundle, "--reuse-values", "--set", "parameters.max_slot_wal_keep_size=16MB,parameters.wal_keep_size=16MB")
	primary := r.awaitPrimary(t)
	standby := harness.Others(r.Hosts(), primary)[0]
	r.shoal(t, "node", "drain", "--wait", standby.Name)
	r.removeWAL(t, primary)
	r.shoal(t, "node", "activate", standby.Name)
	primary = r.awaitPrimary(t)
	r.check(t, r.Hosts()...)

	others := harness.Others(r.Hosts(), primary)
	harness.Must(t, primary.PowerOff())
	r.awaitWrites(t, others)
	for _, h := range others {
		if isStandby, _ := r.sql(t, h, "SELECT pg_is_in_recovery()"); isStandby == "f" {
			r.removeWAL(t, h)
		}
	}
	bootWithWriter(t, r, primary)
	r.AwaitReady(t, others[0], hostCount)
	r.awaitPrimary(t)
	r.check(t, r.Hosts()...)
}

// removeWAL returns once the primary has none of the WAL that it has written so far.
func (r *replicated) removeWAL(t testing.TB, primary *lab.Host) {
	t.Helper()
	current, err := r.sql(t, primary, "SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 9)")
	harness.Must(t, err)
	harness.WaitFor(t, "the removal of WAL", func() (string, bool) {
		for _, statement := range []string{"SELECT pg_switch_wal()", "CHECKPOINT"} {
			_, err := r.sql(t, primary, statement)
			harness.Must(t, err)
		}
		oldest, err := r.sql(t, primary, "SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'")
		return fmt.Sprint(oldest, err), err == nil && oldest > current
	})
}

// loseVolumes gives the servers of some hosts empty volumes, as after the replacement of those hosts.
func loseVolumes(t *testing.T, r *replicated, hosts ...*lab.Host) {
	t.Helper()
	r.shoal(t, "service", "update", "--disruption", fmt.Sprint("max_unavailable=", len(hosts)), serverService)
	for _, h := range hosts {
		volume := r.volumeOn(t, h)
		r.shoal(t, "node", "drain", "--wait", h.Name)
		r.shoal(t, "volume", "rebind", volume, "--empty")
	}
	for _, h := range hosts {
		r.shoal(t, "node", "activate", h.Name)
	}
	r.awaitPrimary(t)
	for _, h := range hosts { // they would do so only if they started faster than the server that has the data
		settings := harness.EngineDocker(t, h, "exec", r.ContainerOf(t, h, serverService), "cat", "/run/postgresql/patroni.json")
		if strings.Contains(settings, `"bootstrap"`) {
			t.Errorf("the server on %s was allowed to create an empty database", h.Name)
		}
	}
	r.check(t, r.Hosts()...)
}
