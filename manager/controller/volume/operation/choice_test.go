package operation

import (
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func TestRestoreChoosesNoDamagedBackup(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", withPolicy(volumespec.BackupPolicy{To: volumespec.NoBackups}))
		sound := w.run(backUp("db", toOffsite())).BackupID
		elapse(time.Minute)
		damaged := w.run(backUp("db", toOffsite())).BackupID

		w.disturb("restore", 0, errdefs.ErrPermissionDenied)
		wantError(t, w.wait(w.start(w.verify("db", volumespec.Verify{}))).Error, "could not be checked")
		w.wantStatuses("db", "read back", "read back")
		w.disturb("restore", 0, errdefs.ErrDataLoss)
		wantError(t, w.wait(w.start(w.verify("db", volumespec.Verify{}))).Error, "is damaged")
		w.setHook(nil)
		w.wantStatuses("db", "read back", "damaged")

		_, err := w.submit(w.restore("db", fromOffsite()))
		wantError(t, err, "has failed its verification; choose one with --backup "+sound)
		chosen := fromOffsite()
		chosen.Backup = damaged
		w.run(w.restore("db", chosen))
	})
}

func TestRestoreChoosesNoBackupOfANewerVolume(t *testing.T) {
	for name, edit := range map[string]volumeEdit{"manual": unchanged, "scheduled": hourlyBackups} {
		t.Run(name, func(t *testing.T) {
			withSets(t, func(w *world) {
				backUpLater := func() string {
					elapse(5 * time.Minute)
					return w.run(backUp("db", toOffsite())).BackupID
				}
				w.addVolume("db", edit)
				backUpLater()
				w.run(move("db", "b"))
				last := backUpLater()
				w.run(w.restore("db", fromOffsite()))

				w.Apply(state.Delete(state.KindPersistentVolume, w.volume("db").ID), state.Delete(state.KindVolumeClaim, "db"))
				w.addVolume("db", edit)
				backUpLater()
				_, err := w.submit(w.restore("db", fromOffsite()))
				wantError(t, err, "has reused the name, and may be empty; choose one with --backup "+last)

				chosen := fromOffsite()
				chosen.Backup = last
				w.run(w.restore("db", chosen))
				if newest := backUpLater(); w.run(w.restore("db", fromOffsite())).BackupID != newest {
					t.Error("the restored volume does not continue its backups")
				}
			})
		})
	}
}

func TestEmptiedVolumeIsANewerOne(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(10 * time.Minute)
		p := w.volume("db")
		emptied, _ := binding.Emptied(p, "trash", "", time.Time{})
		emptied.Phase = p.Phase
		emptied.Location = p.Location
		w.Put(emptied)
		elapse(10 * time.Minute)
		w.wantStatuses("db", "read back, of an earlier volume", "read back")
	})
}

func TestRestoreChoosesNoBackupOfAWipedVolume(t *testing.T) {
	backups := []volumespec.Backup{{ID: "full", Volume: "db", Bytes: gib}, {ID: "wiped", Volume: "db"}}
	wantError(t, checkChoice(backups[1], backups), "is empty, unlike an earlier one; choose one with --backup full")
	if err := checkChoice(backups[1], backups[1:]); err != nil {
		t.Errorf("a volume that was always empty: %v", err)
	}
}

func TestAnyIDOfASetNamesAVolumesOwnBackup(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(unchanged, unchanged)
		w.addVolume("other")
		backup := w.run(backUp("db", toOffsite()))
		chosen := fromOffsite()
		chosen.Backup = backup.BackupID
		if op := w.run(w.restore("wal", chosen)); op.BackupID != backup.Parts[1].BackupID || len(op.Parts) != 2 {
			t.Errorf("restored %+v", op)
		}
		w.run(w.verify("wal", volumespec.Verify{Backup: backup.BackupID}))
		_, err := w.submit(w.verify("other", volumespec.Verify{Backup: backup.BackupID}))
		wantError(t, err, "is of volume db, not of other")

		op := w.run(w.restore("other", chosen))
		wantError(t, OriginWarning(w.View(), op, chosen, Found{Backup: w.listed("db")[0]}), "is of volume db, not of other")
	})
}

func TestRestoreWaitsForAServiceThatWasCrashing(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(unchanged, unchanged)
		w.run(backUp("db", toOffsite()))
		w.editTask("pg", func(t *state.Task) {
			t.Desired = taskstate.Ready
			t.Status.State = taskstate.Ready
		})
		w.editNode("a", func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityPause })
		wantError(t, w.run(w.restore("db", fromOffsite())).Result, "its tasks are not running yet")
	})
}
