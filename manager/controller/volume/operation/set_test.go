package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func toOffsite() volumespec.Repository { return volumespec.Repository{Name: "offsite"} }

func fromOffsite() volumespec.Restore { return volumespec.Restore{Repository: new(toOffsite())} }

type volumeEdit = func(*state.PersistentVolume, *volumespec.Claim)

func unchanged(*state.PersistentVolume, *volumespec.Claim) {}

func checked(s *swarm.ServiceSpec) {
	s.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "true"}}
}

// withSets is withRepository at the current feature level.
func withSets(t *testing.T, test func(*world)) {
	t.Helper()
	withRepository(t, func(w *world) {
		test(w)
	})
}

// addDatabase adds the service pg, which writes to the volumes db and wal in step.
func (w *world) addDatabase(db, wal volumeEdit) {
	inSlot := func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{"pg.1"} }
	w.addVolume("db", inSlot, db)
	w.addVolume("wal", inSlot, wal)
	w.addService("pg", mounts("db", "wal"), checked)
}

// listed returns the backups of a volume as users see them.
func (w *world) listed(volume string) []volumespec.Backup {
	w.t.Helper()
	backups, err := w.controller().ListBackups(w.t.Context(), &Planner{v: w.View()}, volumespec.ListBackups{Repository: toOffsite()})
	if err != nil {
		w.t.Fatal(err)
	}
	return slices.DeleteFunc(backups, func(b volumespec.Backup) bool { return b.Volume != volume })
}

func (w *world) wantStatuses(volume string, want ...string) {
	w.t.Helper()
	var got []string
	for _, b := range w.listed(volume) {
		got = append(got, b.Status())
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the backups of %s are %q, want %q", volume, got, want)
	}
}

func (w *world) wantInStep() {
	w.t.Helper()
	w.locked(func() {
		if db, wal := w.disks[w.volume("db").Location.ID].data, w.disks[w.volume("wal").Location.ID].data; db != wal {
			w.t.Errorf("db has write %d, and wal %d", db, wal)
		}
	})
}

func (w *world) verify(ref string, r volumespec.Verify) request {
	r.Repository = new(toOffsite())
	located, err := w.controller().FindToVerify(w.t.Context(), &Planner{v: w.View()}, ref, r)
	return func(pl *Planner) (*state.VolumeOperation, error) {
		if err != nil {
			return nil, err
		}
		return pl.Verify(ref, located)
	}
}

func TestVolumesOfATaskAreBackedUpAndRestoredTogether(t *testing.T) {
	for name, wal := range map[string]volumeEdit{"both have the schedule": hourlyBackups, "one has it": unchanged} {
		t.Run(name, func(t *testing.T) {
			withSets(t, func(w *world) {
				w.addDatabase(hourlyBackups, wal)
				w.locked(func() { w.depose() })
				elapse(4*time.Hour + 30*time.Minute)
				w.wantBackups("db", 0, 3, 4)
				w.wantBackups("wal", 0, 3, 4)
				w.wantStatuses("wal", "read back", "read back", "read back")
				if known := slices.Collect(w.View().KnownBackups()); len(known) != len(w.backups) {
					t.Errorf("%d records for %d backups", len(known), len(w.backups))
				}

				wantError(t, w.run(w.restore("wal", fromOffsite())).Result, "restored wal, db")
				w.wantInStep()
				w.wantProblems()
				w.checkClean()
			})
		})
	}
}

func TestWhichVolumesFormASet(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(unchanged, unchanged)
		for _, name := range []string{"dumps", "settings", "site"} {
			w.addVolume(name)
		}
		w.addVolume("cache", func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Labels = map[string]string{volumespec.LabelBackup: "false"}
		})
		w.addService("dump", mounts("db", "dumps"), func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}} })
		w.addService("web", mounts("site", "settings", "cache"))
		for volume, want := range map[string]string{"db": "db wal", "dumps": "dumps", "site": "site settings", "cache": "cache"} {
			var got []string
			for _, m := range query.BackupSet(w.View(), w.volume(volume)) {
				got = append(got, m.Name)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: got %q, want %s", volume, got, want)
			}
		}
	})
}

func TestFrequentScheduleDoesNotUseUpAnother(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(hourlyBackups, func(p *state.PersistentVolume, c *volumespec.Claim) {
			hourlyBackups(p, c)
			c.Backup.Schedule = "30 */3 * * *"
		})
		elapse(9*time.Hour + 10*time.Minute)
		for _, volume := range []string{"db", "wal"} {
			w.wantBackups(volume, 0, 0, 3, 6, 8, 9) // the verified ones, and two of each schedule
		}
	})
}

func TestIncompleteSetIsNeverChosenAndDisplacesNothing(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(hourlyBackups, unchanged)
		elapse(90 * time.Minute)
		var uploads atomic.Int32
		w.setHook(func(_ context.Context, point string) error {
			if point == "backup 0" && uploads.Add(1)%2 == 0 {
				return errors.New("refused")
			}
			return nil
		})
		elapse(time.Hour)
		w.setHook(nil)
		w.wantProblems("volume db failed", "volume wal failed")
		if op := w.run(w.restore("db", fromOffsite())); op.TakenAt.Hour() != 1 || len(op.Parts) != 2 {
			t.Errorf("restored %+v", op)
		}
		elapse(35 * time.Minute)
		if complete := w.listed("wal"); len(complete) < 3 {
			t.Errorf("left: %+v", complete)
		}
	})
}

func TestRestoreOfOneVolumeWarns(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(unchanged, unchanged)
		w.run(backUp("db", toOffsite()))
		only := fromOffsite()
		only.Only = true
		op := w.start(w.restore("db", only))
		wantError(t, Describe(w.View(), op).Warning, "also write to wal")
		w.wait(op)

		other := fromOffsite()
		other.From = "db"
		if op := w.run(w.restore("copy", other)); len(op.Parts) != 1 {
			t.Errorf("a restore under another name has the parts %+v", op.Parts)
		}
	})
}

func TestSnapshotsAreRestoredTogether(t *testing.T) {
	withSets(t, func(w *world) {
		hourly := func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Snapshots = &volumespec.Schedule{Every: time.Hour, Keep: 1}
		}
		w.addDatabase(hourly, hourly)
		elapse(90 * time.Minute)
		w.run(snapshot("db", "manual", "wal"))
		for _, name := range []string{"manual", scheduled(w.View(), w.volume("db").ID)[0].Name} {
			wantError(t, w.run(w.restore("db", volumespec.Restore{Snapshot: name})).Result, "restored db, wal")
			w.wantInStep()
		}
	})
}

func TestLostVolumesAreRestoredTogether(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(hourlyBackups, unchanged)
		elapse(10 * time.Minute)
		lost := *w.volume("wal")
		lost.SetPhase(volumespec.Lost, "its data is missing")
		w.Put(&lost)
		wantError(t, w.restoreLost().Error, "is still lost")
		wantError(t, w.controller().List(w.View()), "belongs with that of volume db, which is not lost")

		w.Apply(state.Delete(state.KindService, "pg"))
		w.Apply(append(PlanRebuild(w.View()), state.Delete(state.KindNode, "a"))...)
		if op := w.restoreLost(); op.Error != "" {
			t.Fatal(op.Error, w.controller().List(w.View()))
		}
		w.wantInStep()
	})
}

func TestFirstBackupWaitsForADatabaseWithoutACheck(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", hourlyBackups, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{"pg.1"} })
		w.addService("pg", mounts("db"))
		elapse(initializationTime - 10*time.Second)
		w.wantBackups("db")
		elapse(20 * time.Second)
		w.wantBackups("db", 0)
	})
}

func TestFullRepositoryIsPruned(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", hourlyBackups, func(_ *state.PersistentVolume, c *volumespec.Claim) { c.Backup.Keep = 10 })
		elapse(3*time.Hour + 30*time.Minute)
		w.disturb("backup", 0, errdefs.ErrResourceExhausted)
		elapse(45 * time.Minute)
		if prunedAt := w.View().BackupRepository("offsite").Retention.PrunedAt; prunedAt.Hour() != 4 {
			t.Errorf("pruned at %s", prunedAt)
		}
		w.disturb("backup", 0, errors.New("a server that words it differently"))
		elapse(20 * time.Minute)
		w.editClaim("db", func(c *volumespec.Claim) {
			policy := *c.Backup
			policy.Keep = 1
			c.Backup = &policy
		})
		elapse(10 * time.Second)
		w.wantBackups("db", 0, 3)
		if prunedAt := w.View().BackupRepository("offsite").Retention.PrunedAt; time.Since(prunedAt) > time.Minute {
			t.Errorf("pruned at %s", prunedAt)
		}
	})
}

func TestVerifyCommandIsSkippedWithoutAService(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(func(p *state.PersistentVolume, c *volumespec.Claim) {
			hourlyBackups(p, c)
			c.Backup.VerifyCommand = []string{"check"}
		}, unchanged)
		elapse(10 * time.Minute)
		w.wantStatuses("db", "command passed")
		w.Apply(state.Delete(state.KindService, "pg"))
		wantError(t, w.run(w.verify("db", volumespec.Verify{})).Result, "verify_command was not run")
		w.wantStatuses("db", "command passed")
		w.wantProblems()
	})
}

func TestWeakerCheckChangesNoResult(t *testing.T) {
	for _, c := range [][3]volumespec.BackupCheck{ // earlier, later, merged
		{volumespec.CheckUploaded, volumespec.CheckImpossible, volumespec.CheckImpossible},
		{volumespec.CheckDamaged, volumespec.CheckImpossible, volumespec.CheckDamaged},
		{volumespec.CheckDamaged, volumespec.CheckReadBack, volumespec.CheckReadBack},
		{volumespec.CheckStartFailed, volumespec.CheckCommandPassed, volumespec.CheckStartFailed},
		{volumespec.CheckStarted, volumespec.CheckDamaged, volumespec.CheckDamaged},
	} {
		if got := mergeChecks(c[0], c[1]); got != c[2] {
			t.Error(fmt.Sprint(c), "got", got)
		}
	}
}
