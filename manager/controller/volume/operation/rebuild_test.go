package operation

import (
	"slices"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/id"
	"shoal/internal/text/constraint"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func usedBy(slot string) volumeEdit {
	return func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{slot} }
}

// loseAndRebuild removes node a, as a rebuild does before it restores the volumes.
func (w *world) loseAndRebuild() {
	w.power("a", false)
	w.Apply(append(PlanRebuild(w.View()), state.Delete(state.KindNode, "a"))...)
}

func TestFailedRestoreHoldsUpOnlyItsOwnVolume(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups, usedBy("pg.1"))
		w.addVolume("wal", hourlyBackups, usedBy("pg.1"))
		w.addService("pg", mounts("db", "wal"))
		elapse(90 * time.Minute)
		w.loseAndRebuild()
		elapse(time.Hour)
		if last := w.View().BackupRepository("offsite").Backups.Last; last.ID != "" {
			t.Errorf("backup %+v was created during the rebuild", last)
		}

		w.disturb("restore", 0, errdefs.ErrFailedPrecondition)
		wantError(t, w.restoreLost().Error, "is still lost")
		w.setHook(nil)
		elapse(time.Minute)
		if w.View().BackupRepository("offsite").Backups.Last.ID == "" {
			t.Error("the backups are still paused")
		}

		wantError(t, w.restoreLost().Result, "schedules are active")
		elapse(time.Hour)
		w.checkServing("db", "b")
		w.checkServing("wal", "b")
		w.wantProblems()
	})
}

func TestFailedRestoreLetsNoEmptyVolumeReplaceTheBackup(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups, usedBy("pg.1"), func(_ *state.PersistentVolume, c *volumespec.Claim) { c.OnNodeLoss = volumespec.Empty })
		w.addService("pg", mounts("db"))
		elapse(90 * time.Minute)
		w.loseAndRebuild()
		w.disturb("restore", 0, errdefs.ErrFailedPrecondition)
		wantError(t, w.restoreLost().Error, "is still lost")
		if !w.View().Cluster().Rebuilding {
			t.Error("the rebuild has ended, so the task may start on an empty volume")
		}
	})
}

func TestRebuildEmptiesCachesAndKeepsOtherVolumesWithoutABackup(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		w.addVolume("cache", func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Labels = map[string]string{volumespec.LabelBackup: "false"}
		})
		w.addVolume("media", func(_ *state.PersistentVolume, c *volumespec.Claim) { c.Backup = &volumespec.BackupPolicy{To: "none"} })
		elapse(10 * time.Minute)
		w.power("a", false)
		w.addVolume("staging", usedBy("staging.1"))
		w.addService("staging", mounts("staging"))
		w.Put(&state.VolumeOperation{ID: id.New(), Type: typeRestore, Done: true, Parts: []state.VolumePart{{VolumeID: w.volume("staging").ID}}})
		elapse(time.Second)
		w.loseAndRebuild()
		op := w.restoreLost()
		wantError(t, op.Result, "volume cache starts empty")
		wantError(t, op.Result, "volume staging has no backup")
		if cache, staging := w.volume("cache"), w.volume("staging"); cache.Location.ID != "" || staging.Location.NodeID != "a" {
			t.Errorf("got %+v and %+v", cache, staging)
		}
		if media := w.volume("media"); media.Location.NodeID != "a" {
			t.Errorf("a volume that may have other backups was given up: %+v", media)
		}
		if w.View().Cluster().Rebuilding {
			t.Error("the backups are still paused")
		}
	})
}

func TestRebuildFailsForAVolumeThatIsNewerThanTheState(t *testing.T) {
	withRepository(t, func(w *world) {
		elapse(time.Minute)
		w.addVolume("new")
		w.run(backUp("new", volumespec.Repository{Name: "offsite"}))
		w.Apply(append(PlanRebuild(w.View()), state.Delete(state.KindPersistentVolume, w.volume("new").ID))...)
		elapse(time.Minute)
		w.restoreLost()
		restores := slices.Collect(w.View().OperationsOfVolume(""))
		if len(restores) != 1 {
			t.Fatalf("got %+v", restores)
		}
		wantError(t, restores[0].Error, `"shoal volume restore new --repo offsite"`)
		elapse(time.Hour)
		if w.View().Cluster().Rebuilding {
			t.Error("the backups are still paused")
		}
	})
}

func TestBackupEndsWhenItsNodeGoesDown(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db")
		elapse(time.Hour)
		op := w.start(func(pl *Planner) (*state.VolumeOperation, error) {
			return pl.Backup("db", volumespec.Repository{Name: "offsite"})
		})
		w.power("a", false)
		elapse(2 * time.Minute)
		if op = w.View().VolumeOperation(op.ID); !op.Done {
			t.Errorf("it still waits: %+v", op)
		}
		wantError(t, op.Error, "is down")
	})
}

func TestRebuildRunsTheJobsThatAreNewerThanTheData(t *testing.T) {
	withRepository(t, func(w *world) {
		runsOnce := func(s *swarm.ServiceSpec) {
			s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
		}
		complete := func(name, stack string) {
			task := statetest.Task(id.New(), name, 1, "b", statetest.Observed(taskstate.Complete))
			task.Status.At = time.Now()
			service, revision := statetest.Service(name, 1, runsOnce, statetest.InStack(stack))
			w.Put(service, revision, task)
		}
		complete("seed", "shop")
		w.addVolume("db", hourlyBackups, usedBy("pg.1"))
		w.addService("pg", mounts("db"), statetest.InStack("shop"))
		elapse(20 * time.Minute)
		complete("migrate", "shop")
		complete("other", "blog")
		w.loseAndRebuild()
		waits := func(name string) bool { return safeguard.IsStackRestoring(w.View(), w.View().Service(name)) }
		if !waits("migrate") || waits("other") {
			t.Errorf("the stack with the volume waits: %v; the other one: %v", waits("migrate"), waits("other"))
		}

		wantError(t, w.restoreLost().Result, "job migrate runs again")
		w.restoreLost()
		for name, want := range map[string]uint64{"migrate": 1, "seed": 0, "other": 0, "pg": 0} {
			if got := w.View().Service(name).Spec.TaskTemplate.ForceUpdate; got != want || waits(name) {
				t.Errorf("%s was restarted %d times, want %d; it waits: %v", name, got, want, waits(name))
			}
		}
	})
}

func TestRebuildRestoresAVolumeOnTheHostThatReplacesItsNode(t *testing.T) {
	withRepository(t, func(w *world) {
		onHost := func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Hostname = "old" }
		w.addVolume("db", hourlyBackups, onHost)
		w.addVolume("agent", onHost, usedBy("agent."+id.New()), func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed = false })
		elapse(20 * time.Minute)
		w.editNode("c", statetest.Label(constraint.ReplacesLabel, "old"))
		w.loseAndRebuild()
		wantError(t, w.restoreLost().Result, "schedules are active")
		db, agent := w.volume("db"), w.volume("agent")
		if db.Location.NodeID != "c" || agent.Location.NodeID != "c" || agent.Slots[0] != "agent.c" {
			t.Errorf("got %+v and %+v", db, agent)
		}
	})
}

func TestRebuildResumesGitSources(t *testing.T) {
	withRepository(t, func(w *world) {
		cluster := *w.View().Cluster()
		cluster.Era = 7
		source := &state.GitSource{}
		source.Spec.Stack = "shop"
		w.Put(&cluster, source)
		w.loseAndRebuild()
		w.restoreLost()
		if got := w.View().GitSource("shop").Epoch; got != cluster.Era {
			t.Errorf("the source has the epoch %d", got)
		}
	})
}

func TestRebuildUsesTheRepositoryThatItWasGiven(t *testing.T) {
	const keys = "AWS_ACCESS_KEY_ID=new"
	for name, c := range map[string]struct {
		url          string
		oldKeysWork  bool
		wantsNewKeys bool
	}{
		"same keys":    {offsite().URL, true, false},
		"rotated keys": {offsite().URL, false, true},
		"a copy":       {"s3:copy.invalid/bucket", true, true},
	} {
		withRepository(t, func(w *world) {
			draft := state.NewDraft(w.View())
			access := RebuildAccess{URL: c.url, Password: []byte("hunter2\n"), Credentials: keys, Opens: func(volumerpc.Repository) bool { return c.oldKeysWork }}
			if err := UseRebuildAccess(draft, access, "seed", time.Now()); err != nil {
				t.Fatal(err)
			}
			got, err := credentials(draft.View(), draft.View().BackupRepository("offsite").Spec.Repository)
			if err != nil || got.URL != c.url || slices.Contains(got.Env, keys) != c.wantsNewKeys {
				t.Errorf("%s: got %s with %v, %v", name, got.URL, got.Env, err)
			}
		})
	}
}

func TestCacheOfARemovedServiceGetsNoBackup(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("cache", usedBy("app.1"), func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed = false })
		w.addService("app", mounts("cache"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions = &mount.VolumeOptions{Labels: map[string]string{volumespec.LabelBackup: "false"}}
		})
		elapse(time.Minute)
		backupAt := w.volume("cache").BackupAt
		w.Apply(state.Delete(state.KindService, "app"))
		elapse(48 * time.Hour)
		if got := w.volume("cache").BackupAt; !got.Equal(backupAt) {
			t.Errorf("it was backed up at %s", got)
		}
	})
}

func TestRebuildFailsForAPathThatNoBackupHas(t *testing.T) {
	withRepository(t, func(w *world) {
		service, revision := statetest.Service("certbot", 1, func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: "/etc/letsencrypt", Target: "/data"}}
		})
		task := statetest.Task(id.New(), "certbot", 1, "")
		task.UsedBinds = []string{"/etc/letsencrypt"}
		w.Put(service, revision, task)
		w.loseAndRebuild()
		w.restoreLost()
		restores := slices.Collect(w.View().OperationsOfVolume(""))
		if len(restores) != 1 {
			t.Fatalf("got %+v", restores)
		}
		wantError(t, restores[0].Error, "this path of service certbot")
	})
}

func TestAPathOnASurvivingNodeIsNotMissing(t *testing.T) {
	withRepository(t, func(w *world) {
		service, revision := statetest.Service("certbot", 1)
		task := statetest.Task(id.New(), "certbot", 1, slices.Collect(w.View().Nodes())[0].ID)
		task.Status.State = taskstate.Running
		task.CreatedAt = time.Now()
		w.Put(service, revision, task)
		if !hasSurvived(w.View(), service, task.CreatedAt.Add(time.Hour)) {
			t.Error("a task of the restored state counts as lost, although its node is up")
		}
		if hasSurvived(w.View(), service, task.CreatedAt.Add(-time.Hour)) {
			t.Error("a replacement task counts as a survivor")
		}
		w.Apply(state.Delete(state.KindNodeStorage, task.NodeID))
		if hasSurvived(w.View(), service, task.CreatedAt.Add(time.Hour)) {
			t.Error("a node that has not reported counts as a survivor")
		}
	})
}
