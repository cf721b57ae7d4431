//go:build docker

package observer

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// failoverTime is how long a host may be away before its volumes fail over, with a margin.
const failoverTime = 25 * time.Second

// TestProtectionRestores checks that planned work loses no acknowledged row, and that every backup that shoal calls good starts the database.
func TestProtectionRestores(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	d := newDatabase(t)
	for _, claim := range []string{walClaim, dataClaim} { // so that the WAL is protected when the data's first copy is due
		d.shoal(t, "volume", "update", "--standby-every", "1h", "--failover-after", "15s", "--failover-max-loss", "3h", claim)
	}
	d.shoal(t, "volume", "update", "--backup-schedule", "@yearly", "--backup-keep", "3", "--backup-verify-start", dataClaim)
	createRepository(t, d.Site) // which starts the first backup

	work := []plannedWork{{"chart upgrade", upgradeChart}, {"drain", drainAndStop}, {"chart rollback", rollBackChart}, {"power cut", cutPower}}
	for _, w := range work {
		w.do(t, d, d.awaitProtection(t))
		if err := d.rows.check(t.Context()); err != nil {
			t.Fatalf("after the %s: %v", w.name, err)
		}
	}

	acknowledged := d.rows.count(t)
	t.Log(d.shoal(t, "volume", "backup", "--repo", "offsite", dataVolume))
	t.Log(d.shoal(t, "volume", "verify", "--start", dataVolume))
	harness.Must(t, d.rows.check(t.Context()))
	restoreEach(t, d, acknowledged)
	// The drained node had the only place for a standby copy. That problem lasts until a copy is complete,
	// and each restore cancels the copy that is in progress.
	harness.WaitFor(t, "a new standby copy, and no problems", func() (string, bool) {
		listed := listProblems(t, d.Host(1))
		return fmt.Sprintf("%+v", listed), len(listed) == 0
	})
	if volumes := d.shoal(t, "volume", "ls", "--quiet"); strings.Contains(volumes, "verify-") {
		t.Errorf("a drill has left a volume:\n%s", volumes)
	}
}

// plannedWork must lose no write. It gets the host that has the data.
type plannedWork struct {
	name string
	do   func(*testing.T, *database, *lab.Host)
}

func upgradeChart(t *testing.T, d *database, _ *lab.Host) {
	t.Helper()
	d.shoal(t, "app", "upgrade", "--resolve-image", "never", "shop", d.chart)
}

func rollBackChart(t *testing.T, d *database, _ *lab.Host) {
	t.Helper()
	d.shoal(t, "app", "rollback", "shop")
}

// drainAndStop is the manual's way to stop an engine, which stays away for longer than the lease.
func drainAndStop(t *testing.T, d *database, h *lab.Host) {
	t.Helper()
	d.shoal(t, "node", "drain", "--wait", h.Name)
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.Must(t, d.rows.check(t.Context()))
	harness.StartDaemon(t, h)
	d.AwaitReady(t, d.Host(1), hostCount)
	d.shoal(t, "node", "activate", h.Name)
}

// cutPower starts the data's host last, after a time in which its volumes would otherwise fail over.
func cutPower(t *testing.T, d *database, h *lab.Host) {
	t.Helper()
	for _, each := range d.Hosts() {
		harness.Must(t, each.PowerOff())
	}
	for _, other := range harness.Others(d.Hosts(), h) {
		harness.Boot(t, other)
	}
	d.Leader(t, d.Host(1))
	harness.Hold(t, failoverTime)
	harness.Boot(t, h)
	harness.EngineDocker(t, d.Host(1), "start", d.rows.container)
	d.startLoad(t)
}

// restoreEach goes from the newest backup to the oldest. The newest must have the rows that were acknowledged before it.
func restoreEach(t *testing.T, d *database, acknowledged int) {
	t.Helper()
	var backups []volumespec.Backup
	listed := d.shoal(t, "volume", "backups", "--repo", "offsite", "--filter", "volume="+dataVolume, "-o", "json")
	harness.Must(t, json.Unmarshal([]byte(listed), &backups))
	if len(backups) < 2 || backups[0].Check != volumespec.CheckStarted {
		t.Fatalf("want the scheduled backup with its drill, and the manual one: %s", listed)
	}
	for _, backup := range slices.Backward(backups) {
		t.Log(backup.Status(), d.shoal(t, "volume", "restore", "--repo", "offsite", "--backup", backup.ID, dataVolume))
		d.rows.forgetAfter(t, acknowledged)
		if err := d.rows.check(t.Context()); err != nil {
			t.Fatalf("after the restore of backup %s: %v", backup.ID, err)
		}
		acknowledged = 1 // the first row precedes all backups
	}
}
