package operation

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestScheduledBackupsKeepTheVerifiedAndTheManualOnes(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(90 * time.Minute)
		w.run(backUp("db", volumespec.Repository{Name: "offsite"}))
		w.locked(func() { w.depose() })
		elapse(4 * time.Hour)
		w.wantBackups("db", 0, 1, 4, 5)
		w.wantBackups(volumespec.ClusterState, 0, 4, 5)
		wantError(t, w.controller().List(w.View()), "of db (1GiB) on b")
		w.wantProblems()
		w.checkClean()
	})
}

func TestFirstCopiesWaitForAStartingTask(t *testing.T) {
	for name, end := range map[string]func(*world, state.Task){
		"the task starts": func(w *world, task state.Task) {
			task.Status.State = taskstate.Running
			w.Put(&task)
		},
		"a rename or failed deploy replaces it": func(w *world, task state.Task) {
			next := task
			task.Desired, task.Status.State = taskstate.Shutdown, taskstate.Shutdown
			w.Put(&task)
			elapse(time.Minute)
			w.wantBackups("db")
			noUsage := func(string) (int64, bool) { return 0, false }
			if v := query.PresentVolume(w.View(), w.volume("db"), noUsage); !v.BackupPostponedUntil.After(time.Now()) {
				t.Errorf("the status says that the backup is postponed until %s", v.BackupPostponedUntil)
			}
			next.ID, next.Status.State = "second", taskstate.Running
			w.Put(&next)
		},
		"it never starts": func(*world, state.Task) { elapse(volumespec.MaxFirstStart) },
	} {
		t.Run(name, func(t *testing.T) {
			withRepository(t, func(w *world) {
				w.addVolume("db", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{"db.1"} })
				volume := w.volume("db")
				task := state.Task{
					ID: "first", NodeID: "a", Desired: taskstate.Running, Status: taskstate.Status{State: taskstate.Starting},
					Volumes: []state.TaskVolume{{VolumeID: volume.ID, LocationID: volume.Location.ID}},
				}
				w.Put(new(task))
				w.editClaim("db", func(c *volumespec.Claim) {
					hourlyBackups(new(*volume), c)
					c.Snapshots, c.Standby = &volumespec.Schedule{Every: time.Hour, Keep: 1}, &volumespec.Standby{Every: time.Hour}
				})
				wantCopies := func(want bool) {
					t.Helper()
					for _, kind := range []string{typeSnapshot, typeStandby} {
						if got := newestCopy(w.View(), volume.ID, kind) != nil; got != want {
							t.Errorf("%s exists: %t, want %t", kind, got, want)
						}
					}
				}
				elapse(time.Minute)
				w.wantBackups("db")
				wantCopies(false)
				end(w, task)
				elapse(time.Minute)
				w.wantBackups("db", 0)
				wantCopies(true)
				w.wantProblems()
			})
		})
	}
}

func TestRetentionOfBackups(t *testing.T) {
	sunday := time.Date(2026, 1, 4, 23, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		keep  volumespec.BackupSchedule
		every time.Duration
		sizes [5]int64
		want  string
	}{
		"daily":  {keep: volumespec.BackupSchedule{KeepDaily: 2}, every: 12 * time.Hour, want: "[1 3 4]"},
		"weekly": {keep: volumespec.BackupSchedule{Keep: 2, KeepWeekly: 2}, every: 72 * time.Hour, want: "[2 4]"},
		"wiped":  {keep: volumespec.BackupSchedule{Keep: 1}, sizes: [5]int64{1, 1, 1, 90, 80}, want: "[1 2 4]"},
	} {
		var backups []volumespec.Backup
		for i, size := range c.sizes {
			backups = append(backups, volumespec.Backup{ID: strconv.Itoa(i), TakenAt: sunday.Add(-time.Duration(i) * c.every), Bytes: size})
		}
		got := expiredBackups(backups, query.BackupSubject{Policy: volumespec.BackupPolicy{BackupSchedule: c.keep}})
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v expire, want %s", name, got, c.want)
		}
	}
}

func TestWhichBackupsAreFarSmaller(t *testing.T) {
	const mib = 1 << 20
	after := func(bytes int64) (r state.BackupRecord) {
		r.Last = volumespec.Backup{ID: "last", Bytes: bytes}
		return r
	}
	reported := after(10 * mib)
	reported.LargerID = "full"
	reported.LargerBytes = 100 * mib
	for name, c := range map[string]struct {
		record   state.BackupRecord
		bytes    int64
		isManual bool
		want     string
	}{
		"the first":            {bytes: mib},
		"half":                 {record: after(100 * mib), bytes: 50 * mib},
		"under half":           {record: after(100 * mib), bytes: 49 * mib, want: "last"},
		"manual, under half":   {record: after(100 * mib), bytes: 49 * mib, isManual: true, want: "last"},
		"a few small files":    {record: after(9000), bytes: 20},
		"still small":          {record: reported, bytes: 11 * mib, want: "full"},
		"the data is back":     {record: reported, bytes: 90 * mib},
		"a manual one accepts": {record: reported, bytes: 10 * mib, isManual: true},
	} {
		if got, _ := largerBackup(c.record, c.bytes, !c.isManual); got != c.want {
			t.Errorf("%s: it is far smaller than %q, want %q", name, got, c.want)
		}
	}
}

func TestShrunkBackupIsRecordedUntilAManualOne(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(30 * time.Minute)
		p := *w.volume("db")
		p.Backups.Last.Bytes *= 3
		w.Put(&p)
		elapse(3 * time.Hour)
		if got := w.volume("db").Backups.LargerID; got != p.Backups.Last.ID {
			t.Errorf("the larger backup is %q, want %q", got, p.Backups.Last.ID)
		}
		w.run(backUp("db", toOffsite()))
		if got := w.volume("db").Backups.LargerID; got != "" {
			t.Errorf("after a manual backup, the larger one is %q", got)
		}
	})
}

func TestRetentionLeavesEarlierDataAndOtherClusters(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(90 * time.Minute)
		p := w.volume("db")
		w.locked(func() {
			agent{w: w}.store(volumerpc.Origin{Cluster: "other"}, "image", time.Now(), backup{Image: "x"})
		})
		emptied, _ := binding.Emptied(p, "trash", "", time.Time{})
		emptied.Phase, emptied.Location = p.Phase, p.Location
		w.Put(emptied)
		elapse(4 * time.Hour)
		w.wantBackups("db", 0, 1, 1, 4, 5)
		w.wantBackups("image", 1)
	})
}

func TestUndeletedCopyHasItsOwnBackups(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(90 * time.Minute)
		w.addVolume("copy", hourlyBackups, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Backups = w.volume("db").Backups })
		elapse(3 * time.Hour)
		w.wantBackups("db", 0, 3, 4)
		w.wantBackups("copy", 1, 3, 4)
	})
}

func TestBackupProblemsStartAndEnd(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("backup", 0, errdefs.ErrFailedPrecondition)
		w.addVolume("db", hourlyBackups)
		elapse(10 * time.Second)
		w.wantProblems("volume db failed")
		w.disturb("restore", 0, errdefs.ErrDataLoss)
		elapse(210 * time.Minute)
		w.wantProblems("volume db damaged")
		w.wantBackups("db", 0, 1, 2, 3)
		w.setHook(nil)
		elapse(time.Hour)
		w.wantProblems()

		w.power("a", false)
		elapse(50 * time.Minute)
		w.wantProblems("volume db overdue")
		wantError(t, w.controller().List(w.View()), "missed the run of 2000-01-01T05:00:00Z")
		w.power("a", true)
		elapse(time.Minute)
		w.wantProblems()
		w.checkClean()
	})
}

// A manual backup is the fix that the problem of overdue retention prints.
func TestAManualBackupEndsTheWaitOfRetention(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("restore", 0, errdefs.ErrDataLoss)
		w.addVolume("db", hourlyBackups)
		elapse(24*time.Hour + 10*time.Minute)
		w.setHook(nil)
		elapse(10 * time.Minute)
		w.wantProblems("volume db damaged")
		w.run(backUp("db", volumespec.Repository{Name: "offsite"}))
		elapse(5 * time.Minute)
		w.wantProblems()
	})
}

func TestStaleLockDelaysOnlyRetention(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("forget", 10*time.Second, errdefs.ErrUnavailable)
		w.addVolume("db", hourlyBackups)
		elapse(210 * time.Minute)
		w.wantBackups("db", 0, 1, 2, 3)
		w.wantProblems()
		w.disturb("forget", time.Hour, nil)
		elapse(45 * time.Minute)
		wantError(t, w.controller().List(w.View()), "waiting for the removal of old backups")
		w.setHook(nil)
		elapse(40 * time.Minute)
		w.wantBackups("db", 0, 3, 4)
	})
}

func TestBackupsBlockNeitherStandbysNorPromotion(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("backup", time.Hour, nil)
		w.addVolume("files", hourlyBackups)
		w.addVolume("db", hourlyBackups, func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Standby = &volumespec.Standby{Every: time.Minute}
		})
		manual := w.start(backUp("db", volumespec.Repository{Name: "offsite"}))
		elapse(330 * time.Second)
		if s := standbyCopy(w.View(), w.volume("db").ID, standbyComplete); s == nil || time.Since(s.TakenAt) > time.Minute {
			t.Fatalf("the standby copy is %+v", s)
		}
		w.power("a", false)
		w.setHook(nil)
		w.run(func(pl *Planner) (*state.VolumeOperation, error) { return pl.Promote("db") })
		elapse(30 * time.Second)
		if w.wait(manual).Error == "" {
			t.Error("the interrupted backup has succeeded")
		}
		w.wantBackups("db", 0)
	})
}

func TestImagesStayWhileAStateUsesThem(t *testing.T) {
	withRepository(t, func(w *world) {
		elapse(30 * time.Minute)
		revision := &state.Revision{ServiceID: "web", Number: 1, Run: &runspec.Spec{ImageID: "sha256:1"}}
		w.Put(revision)
		elapse(2 * time.Hour)
		w.Apply(state.Delete(state.KindRevision, revision.Key()))
		elapse(time.Hour)
		w.wantBackups("sha256:1", 1)
		elapse(time.Hour)
		w.wantBackups("sha256:1")

		w.locked(func() { w.backups[len(w.backups)-1].state[300]++ })
		op := w.start(func(pl *Planner) (*state.VolumeOperation, error) { return pl.VerifyCluster("offsite") })
		wantError(t, w.wait(op).Error, "is damaged")
		w.wantProblems("repository offsite damaged")
	})
}

func TestRepositoryRefusals(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("open", 0, errors.New("wrong password"))
		for want, edit := range map[string]func(*volumespec.StoredRepository){
			"wrong password":           func(*volumespec.StoredRepository) {},
			"add --allow-local":        func(r *volumespec.StoredRepository) { r.URL = "/local/backups" },
			"already exists":           func(r *volumespec.StoredRepository) { r.Name = "offsite" },
			"already has this URL":     func(r *volumespec.StoredRepository) { r.URL = offsite().URL + "/" },
			"invalid repository name":  func(r *volumespec.StoredRepository) { r.Name = "a/b" },
			"secret missing not found": func(r *volumespec.StoredRepository) { r.CredentialsSecret = "missing" },
			"invalid backup.schedule":  func(r *volumespec.StoredRepository) { r.Cluster.Schedule = "nightly" },
			"requires keep":            func(r *volumespec.StoredRepository) { r.Cluster.Keep = 0 },
			"invalid backup.verify":    func(r *volumespec.StoredRepository) { r.Cluster.Verify = -1 },
		} {
			r := offsite()
			r.Name, r.URL = "second", "/second"
			edit(&r)
			wantError(t, w.controller().OpenRepository(w.t.Context(), &Planner{v: w.View()}, "", r), want)
		}
		w.addVolume("db", hourlyBackups)
		_, err := PlanRepositoryRemoval(w.View(), "offsite")
		wantError(t, err, "in use by db")
		_, err = control.PlanValueRemoval(query.SecretValue, w.View(), "password")
		wantError(t, err, "in use by backup repository offsite")
		_, err = control.PlanClaimCreate(w.View(), "id", volumespec.Claim{
			Name: "new", Access: volumespec.SingleNode, Backup: &volumespec.BackupPolicy{To: "other"},
		})
		wantError(t, err, "unknown repository")
	})
}

func (w *world) restoreLost() *state.VolumeOperation {
	listings, err := w.controller().ReadRepositories(w.t.Context(), &Planner{v: w.View()})
	if err != nil {
		w.t.Fatal(err)
	}
	return w.wait(w.start(func(pl *Planner) (*state.VolumeOperation, error) {
		ops := pl.RestoreLost(listings)
		return ops[len(ops)-1], nil
	}))
}

func TestRebuildRefusesABackupThatFailedVerification(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("restore", 0, errdefs.ErrDataLoss)
		w.addVolume("db", hourlyBackups)
		elapse(10 * time.Minute)
		w.setHook(nil)
		w.Apply(append(PlanRebuild(w.View()), state.Delete(state.KindNode, "a"))...)
		wantError(t, w.restoreLost().Error, "is still lost")
		wantError(t, w.controller().List(w.View()), "failed verification")
	})
}

func TestRestoreLostNamesTheVolumesOfANodeThatIsOnlyDown(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(10 * time.Minute)
		n := *w.View().Node("a")
		statetest.Down(&n)
		w.Put(&n)
		result := w.restoreLost().Result
		wantError(t, result, "did not restore db, because node")
		wantError(t, result, "shoal node rm "+n.Description.Hostname+" && shoal volume restore-lost")
	})
}
