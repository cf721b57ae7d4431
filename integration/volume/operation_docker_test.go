//go:build docker

package volume

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

func (d *database) drainWithData(t *testing.T) {
	t.Helper()
	source, target := d.hosts(t)
	t.Log(harness.Shoal(t, d.Host(1), "node", "drain", "--with-data", source.Name))
	if got := harness.Shoal(t, d.Host(1), "node", "inspect", "-f", "{{.Spec.Availability}}", source.Name); got != "drain" || d.volume(t).Node != target.Name {
		t.Fatalf("%s has availability %s, and the volume is on %s", source.Name, got, d.volume(t).Node)
	}
	harness.Shoal(t, d.Host(1), "node", "update", "--availability", "active", source.Name)
}

// forEachVolumeKind runs a test on a plain volume and on a claim.
func forEachVolumeKind(t *testing.T, test func(t *testing.T, files ...string)) {
	tiertest.FullOnly(t)
	t.Parallel()
	t.Run("plain", func(t *testing.T) { test(t) })
	t.Run("claim", func(t *testing.T) { test(t, "claim.yaml") })
}

// TestDatabaseLifecycle keeps every acknowledged row through everyday operations.
func TestDatabaseLifecycle(t *testing.T) {
	forEachVolumeKind(t, func(t *testing.T, files ...string) {
		d := newDatabase(t, 1, files...)
		h1 := d.Host(1)
		d.deploy(t, "VERSION=2")
		d.checkComplete(t, "an update")
		d.deploy(t, "VERSION=3", "ORDER=start-first")
		d.checkComplete(t, "a start-first update")
		d.drainWithData(t)
		d.checkComplete(t, "a drain with data")

		source, _ := d.hosts(t)
		harness.Must(t, source.PowerOff())
		d.AwaitDown(t, h1, source)
		harness.WaitFor(t, "the task to wait for its volume", func() (string, bool) {
			why, err := h1.Shoal(t.Context(), "why", dbService)
			return fmt.Sprint(why, err), strings.Contains(why, dbVolume) && strings.Contains(why, source.Name)
		})
		harness.Boot(t, source)
		d.checkComplete(t, "a reboot")

		harness.Shoal(t, h1, "service", "scale", dbService+"=0")
		d.Converged(t, h1, dbService, 0)
		harness.Shoal(t, h1, "service", "scale", dbService+"=1")
		d.checkComplete(t, "scaling to 0 and back")
		harness.Shoal(t, h1, "stack", "rm", "pg")
		d.deploy(t)
		d.checkComplete(t, "stack rm and deploy")
		d.drainWithData(t)
		d.checkComplete(t, "a move back to the first node")
	})
}

func (d *database) restoreSnapshot(t *testing.T) {
	kept := d.Acked(t)
	harness.Shoal(t, d.Host(1), "volume", "snapshot", "create", dbVolume, "before")
	d.checkComplete(t, "a snapshot")
	written := d.Acked(t)
	succeeds(t, d.api)(d.api.RestoreVolume(t.Context(), dbVolume, volumespec.Restore{Snapshot: "before"}))
	d.checkRewound(t, kept, written)
	d.checkComplete(t, "a restore")
}

// TestDatabaseRestore restores copies that were taken under load.
func TestDatabaseRestore(t *testing.T) {
	forEachVolumeKind(t, func(t *testing.T, files ...string) {
		d := newDatabase(t, 1, files...)
		d.restoreSnapshot(t)

		repository := volumespec.Repository{URL: filepath.Join(t.TempDir(), "backups"), PasswordSecret: "restic"}
		createPassword(t, d.Host(1))
		kept := d.Acked(t)
		succeeds(t, d.api)(d.api.BackupVolume(t.Context(), dbVolume, repository))
		d.checkComplete(t, "a backup")
		acked := d.Eventually(t, "cat /tmp/acked")
		harness.Must(t, d.Close())

		empty := newDatabaseSite(t, 1, files...)
		createPassword(t, empty.Host(1))
		_, err := empty.Host(1).RunInput(t.Context(), acked+"\n", "docker", "-H", "unix://"+empty.Host(1).DockerSocket(), "exec", "-i", "clients", "sh", "-c", "cat >/tmp/acked")
		harness.Must(t, err)
		restore, err := empty.api.RestoreVolume(t.Context(), dbVolume, volumespec.Restore{Repository: &repository, Node: "h3"})
		empty.deploy(t) // its task must wait for the restore
		succeeds(t, empty.api)(restore, err)
		empty.checkRewound(t, kept, empty.Acked(t))
	})
}

func createPassword(t *testing.T, h *lab.Host) {
	t.Helper()
	_, err := h.RunInput(t.Context(), "for-tests\n", harness.ShoalBin(t), "secret", "create", "restic", "-")
	harness.Must(t, err)
}

// TestDatabaseStandby promotes a standby copy while the volume's host is off.
func TestDatabaseStandby(t *testing.T) {
	forEachVolumeKind(t, func(t *testing.T, files ...string) {
		d := newDatabase(t, 1, files...)
		standby := &volumespec.Standby{Every: 15 * time.Second}
		if claim, err := d.api.InspectClaim(t.Context(), dbVolume); err != nil {
			harness.Must(t, d.api.CreateClaim(t.Context(), volumespec.Claim{Name: dbVolume, Standby: standby}))
		} else {
			claim.Standby = standby
			harness.Must(t, d.api.UpdateClaim(t.Context(), claim.Claim, claim.Version))
		}
		source, target := d.hosts(t)
		var kept int
		for range 3 { // the third refresh updates the first copy
			kept = d.Acked(t)
			since := time.Now()
			harness.WaitFor(t, "a newer standby copy", func() (string, bool) {
				ops, err := d.api.ListVolumeOperations(t.Context())
				return fmt.Sprintf("%+v %v", ops, err), d.volume(t).StandbyAt.After(since)
			})
		}
		d.checkComplete(t, "three refreshes")
		written := d.Acked(t)
		harness.Must(t, source.PowerOff())
		t.Log(harness.Shoal(t, d.Host(1), "volume", "promote", dbVolume))
		d.checkRewound(t, kept, written)

		harness.Boot(t, source)
		d.Converged(t, d.Host(1), dbService, 1)
		harness.WaitFor(t, "a standby copy on the returned host", func() (string, bool) {
			v := d.volume(t)
			return fmt.Sprintf("%+v", v), v.Node == target.Name && v.StandbyNode == source.Name
		})
		trash, err := d.api.ListVolumes(t.Context(), true)
		if err != nil || !slices.ContainsFunc(trash, func(v volumespec.Volume) bool {
			return v.Node == source.Name && v.Phase == volumespec.Trashed && v.DeleteAt.IsZero()
		}) {
			t.Errorf("the trash has %+v, %v; want the old copy without an expiry", trash, err)
		}
		d.checkComplete(t, "the return of the old host")
	})
}

// TestMoveSurvivesCrashes kills the leader, or cuts the power of the source or the target,
// in each step of a move.
func TestMoveSurvivesCrashes(t *testing.T) {
	forEachVolumeKind(t, func(t *testing.T, files ...string) {
		d := newDatabase(t, 3, files...)
		// Every pass must last long enough to be interrupted.
		harness.Shoal(t, d.Host(1), "exec", dbService+".1", "dd", "if=/dev/urandom", "of=/data/ballast", "bs=1M", "count=150")
		steps := []string{"preparing", "copying to", "stopping", "copying the last", "starting"}
		for _, victim := range []string{"leader", "source", "target"} {
			for i, step := range steps {
				d.AwaitReady(t, d.Host(1), 3)
				source, target := d.hosts(t)
				h := map[string]*lab.Host{"leader": d.Leader(t, d.Host(1)), "source": source, "target": target}[victim]
				op, err := d.api.MoveVolume(t.Context(), dbVolume, volumespec.Move{Node: target.Name})
				harness.Must(t, err)
				for !slices.ContainsFunc(steps[i:], func(s string) bool { return strings.HasPrefix(op.Step, s) }) {
					if op, err = d.api.InspectVolumeOperation(t.Context(), op.ID); err != nil || op.Done {
						t.Fatalf("missed step %q: %+v, %v", step, op, err)
					}
					harness.Hold(t, 5*time.Millisecond)
				}
				if victim == "leader" {
					harness.Must(t, h.Daemon().Kill9())
					harness.StartDaemon(t, h)
				} else {
					harness.Must(t, h.Restart(t.Context()))
				}
				succeeds(t, d.api)(op, nil)
				d.checkComplete(t, fmt.Sprintf("a crash of the %s while %s", victim, op.Step))
				if now := d.volume(t); now.Node != target.Name || now.Operation != "" {
					t.Fatalf("the volume is %+v, want it idle on %s", now, target.Name)
				}
			}
		}
	})
}
