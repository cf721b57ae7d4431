package operation

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

// history returns the generations in the repository.
func (w *world) history() volumerpc.History {
	catalog, _ := agent{w: w}.Catalog(w.t.Context(), volumerpc.Repository{})
	return catalog.History()
}

// rebuildElsewhere starts a generation of a copy of the cluster, which then backs up db.
func (w *world) rebuildElsewhere() (backupID string) {
	h := w.history()
	g := h.Next("cluster", time.Now().UnixMilli(), h.Newest("cluster"))
	w.locked(func() { w.backups = append(w.backups, backupOf(g.Record(), 0)) })
	return w.storeAs(g.Tag())
}

// storeAs adds a scheduled backup of db with a cluster's tag.
func (w *world) storeAs(tag string) (backupID string) {
	elapse(time.Second)
	origin := volumerpc.Origin{Cluster: tag, Series: w.volume("db").Backups.Series}
	w.locked(func() { backupID = agent{w: w}.store(origin, "db", time.Now(), backup{}) })
	return backupID
}

func (w *world) editCluster(edit func(*state.Cluster)) {
	cluster := *w.View().Cluster()
	edit(&cluster)
	w.Put(&cluster)
}

func (w *world) restoreState() {
	w.editCluster(func(c *state.Cluster) { c.RestoredAt = time.Now() })
}

func (w *world) newestOfDB() volumespec.Backup {
	w.t.Helper()
	request := volumespec.Restore{Repository: &volumespec.Repository{Name: "offsite"}}
	b, err := w.controller().FindBackup(w.t.Context(), &Planner{v: w.View()}, "db", request)
	if err != nil {
		w.t.Fatal(err)
	}
	return b.Backup
}

func (w *world) content() (entries []backup) {
	w.locked(func() { entries = slices.Clone(w.backups) })
	return entries
}

func TestAReplacedClusterChangesNothingUntilItTakesOver(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(90 * time.Minute)
		own := w.newestOfDB().ID
		w.rebuildElsewhere()
		stored := len(w.content())
		const remedy = `"shoal volume repository take-over offsite"`
		wantError(w.t, w.wait(w.start(backUp("db", volumespec.Repository{Name: "offsite"}))).Error, remedy)
		wantError(w.t, w.wait(w.start(func(pl *Planner) (*state.VolumeOperation, error) { return pl.BackupCluster("offsite") })).Error, remedy)
		prune := w.start(func(pl *Planner) (*state.VolumeOperation, error) {
			return pl.start(&state.VolumeOperation{Type: typePrune, Repository: new(offsite().Repository)}, nil), nil
		})
		wantError(w.t, w.wait(prune).Error, remedy)
		elapse(3 * time.Hour)
		w.wantProblems("repository offsite replaced")
		w.wantBackups("db", 0, 1, 1)
		if now := len(w.content()); now != stored || w.newestOfDB().ID != own {
			w.t.Errorf("the repository has %d entries instead of %d, and the newest is %+v", now, stored, w.newestOfDB())
		}

		number, err := w.controller().StartGeneration(w.t.Context(), &Planner{v: w.View()}, "offsite")
		pl := &Planner{v: w.View(), now: time.Now()}
		if err != nil || pl.TakeOver("offsite", number) != nil {
			w.t.Fatal(err)
		}
		if got := w.newestOfDB().ID; got != own {
			w.t.Errorf("the newest backup is %s, want %s", got, own)
		}
		w.Apply(pl.changes...)
		elapse(time.Hour)
		w.wantProblems()
		w.wantBackups("db", 0, 1, 4, 5) // the verified one and that of the copy stay
	})
}

func TestANewLeaderNoticesThatItsClusterWasReplaced(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(10 * time.Minute)
		w.rebuildElsewhere()
		w.locked(func() { w.depose() })
		elapse(time.Second)
		w.wantProblems("repository offsite replaced")

		w.restoreState()
		elapse(time.Hour)
		w.wantProblems()
	})
}

func TestARestoredClusterContinuesItsPastAndIgnoresTheOldHost(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addVolume("db", hourlyBackups)
		elapse(90 * time.Minute)
		before := w.newestOfDB().ID
		w.restoreState()
		w.locked(func() { w.depose() })
		elapse(time.Second)
		w.storeAs("cluster") // as version 1.2.0 does
		if got := w.newestOfDB(); got.ID != before {
			w.t.Errorf("the newest backup is %+v, want %s", got, before)
		}
		listings, err := w.controller().ReadRepositories(w.t.Context(), &Planner{v: w.View()})
		if got, _ := newestBackup(w.View(), w.volume("db"), listings); err != nil || got.ID != before {
			w.t.Errorf("restore-lost would use %+v, want %s (%v)", got, before, err)
		}

		elapse(2 * time.Hour)
		w.wantProblems()
		w.wantBackups("db", 0, 1, 2, 3) // the verified one and that of the old host stay
		w.wantBackups(volumespec.ClusterState, 0, 2, 3)
		for _, b := range w.content() {
			if b.Cluster == "cluster" && b.TakenAt.UTC().Hour() > 1 {
				w.t.Errorf("version 1.2.0 would take %+v for its own", b.Backup)
			}
		}
	})
}

func TestNoGenerationStartsWhileManagersMayBeOld(t *testing.T) {
	withRepository(t, func(w *world) {
		w.editCluster(func(c *state.Cluster) { c.FeatureLevel = state.GenerationLevel - 1 })
		w.restoreState()
		elapse(10 * time.Minute)
		if n := w.history().Newest("cluster"); n != 0 {
			w.t.Errorf("generation %d has started", n)
		}
		w.editCluster(func(c *state.Cluster) { c.ConfirmedEpoch = state.SuspendedEpoch }) // as on a new host
		elapse(time.Hour)
		if w.history().Newest("cluster") == 0 {
			w.t.Error("no generation has started")
		}

		w.addVolume("db")
		w.rebuildElsewhere()
		elapse(time.Hour)
		w.wantProblems("repository offsite failed")
		wantError(w.t, w.View().BackupRepository("offsite").Backups.Error, "take-over offsite")
	})
}

func TestEachGenerationStoresItsImages(t *testing.T) {
	withRepository(t, func(w *world) {
		w.addService("pg")
		w.deploy(func(c *swarm.ContainerSpec, run *runspec.Spec) {
			c.Image = builtName
			run.ImageID = "sha256:1"
		})
		elapse(70 * time.Minute)
		w.restoreState()
		elapse(3 * time.Hour)
		var tags []string
		for _, b := range w.content() {
			if b.Image != "" {
				tags = append(tags, b.Cluster)
			}
		}
		restored := volumerpc.Generation{Cluster: "cluster", Number: w.View().Cluster().RestoredAt.UnixMilli()}
		if want := []string{"cluster", restored.Tag()}; !slices.Equal(tags, want) {
			w.t.Errorf("the copies of the image have the tags %q, want %q", tags, want)
		}
	})
}
