package operation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func unclaimed(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed = false }

func withPolicy(policy volumespec.BackupPolicy) volumeEdit {
	return func(_ *state.PersistentVolume, c *volumespec.Claim) { c.Backup = &policy }
}

// wantCounts compares the numbers of backups that the repositories have of volumes.
func (w *world) wantCounts(want map[string]int) {
	w.t.Helper()
	got := map[string]int{}
	w.locked(func() {
		for _, b := range w.backups {
			got[b.Volume]++
		}
	})
	delete(got, volumespec.ClusterState)
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("the numbers of backups are %v, want %v", got, want)
	}
}

func TestARepositoryCoversEveryVolume(t *testing.T) {
	withRepository(t, func(w *world) {
		off := map[string]string{volumespec.LabelBackup: "false"}
		w.addDatabase(unclaimed, unclaimed)
		w.addVolume("claim")
		w.addVolume("checked", withPolicy(volumespec.BackupPolicy{Verify: time.Hour}))
		w.addVolume("off", withPolicy(volumespec.BackupPolicy{To: volumespec.NoBackups}))
		w.addVolume("labeled", func(_ *state.PersistentVolume, c *volumespec.Claim) { c.Labels = off })
		w.addVolume("plugin", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Location.Driver = volumespec.Plugin })
		w.addVolume("drill", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Name = query.ScratchName(p.ID) })
		w.addVolume("cache", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{"web.1"} })
		w.addService("web", mounts("cache"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts[0].VolumeOptions = &mount.VolumeOptions{Labels: off}
		})
		elapse(30 * time.Minute)
		w.wantCounts(map[string]int{"db": 1, "wal": 1, "claim": 1, "checked": 1})
		if refs := query.VolumesBackedUpTo(w.View(), "offsite"); len(refs) != 3 {
			t.Errorf("the sets are %q, want three", refs)
		}
		for _, s := range query.BackupSubjects(w.View()) {
			if s.Record.Verified.ID == "" {
				t.Errorf("%s has not been verified", s.Name)
			}
		}
		elapse(47 * time.Hour)
		w.wantCounts(map[string]int{"db": 3, "wal": 3, "claim": 3, "checked": 3})
		w.wantProblems()
	})
}

func TestDefaultBackupsExpire(t *testing.T) {
	withRepository(t, func(w *world) {
		w.Put(&state.BackupRepository{Spec: volumespec.StoredRepository{Repository: offsite().Repository}})
		w.addVolume("data.1", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Hostname = "a" })
		elapse(30 * 24 * time.Hour)
		if kept := len(w.listed("data.1@a")); kept < 9 || kept > 11 {
			t.Errorf("%d backups are kept, want those of 7 days and 4 weeks", kept)
		}
	})
}

func TestDefaultBackupsOfANodeTakeTurns(t *testing.T) {
	withRepository(t, func(w *world) {
		w.disturb("backup", 20*time.Minute, nil)
		for _, name := range []string{"one", "two", "three"} {
			w.addVolume(name, unclaimed)
		}
		w.addVolume("elsewhere", unclaimed, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Location.NodeID = "b" })
		elapse(19 * time.Minute)
		if active := slices.Collect(w.View().ActiveVolumeOperations()); len(active) != 2 {
			t.Errorf("%d operations are active, want one for each node", len(active))
		}
		w.wantProblems()
		w.setHook(nil)
		elapse(10 * time.Minute)
		w.wantCounts(map[string]int{"one": 1, "two": 1, "three": 1, "elsewhere": 1})
	})
}

func TestDefaultBackupsStartAtFinalizationAndStayInTheirRepository(t *testing.T) {
	withRepository(t, func(w *world) {
		setLevel := func(level int) {
			cluster := *w.View().Cluster()
			cluster.FeatureLevel = level
			w.Put(&cluster)
		}
		wantRepository := func(name, url string) {
			t.Helper()
			elapse(5 * time.Minute)
			s, _ := query.VolumeBackups(w.View(), w.volume("db"))
			if s.Policy.To != name || s.Record.URL != url || s.Record.DueAt.IsZero() != (name == "") {
				t.Errorf("the subject is %+v, want it in %q at %q", s, name, url)
			}
		}
		remove := func(name string) {
			changes, err := PlanRepositoryRemoval(w.View(), name)
			if err != nil {
				t.Fatal(err)
			}
			w.Apply(changes...)
		}
		setLevel(query.DefaultBackupLevel - 1)
		w.addVolume("db", unclaimed)
		wantRepository("", "")
		setLevel(query.DefaultBackupLevel)
		wantRepository("offsite", offsite().URL)
		second := offsite()
		second.Name = "another"
		second.URL += "2"
		w.Put(&state.BackupRepository{Spec: second})
		wantRepository("offsite", offsite().URL)
		remove("offsite")
		wantRepository("another", second.URL)
		remove("another")
		wantRepository("", second.URL)
	})
}

func TestFirstBackupDoesNotWaitForAStoppedStack(t *testing.T) {
	withRepository(t, func(w *world) {
		service, revision := statetest.Service("pg", 1, mounts("db"))
		service.Stopped = true
		w.Put(service, revision)
		w.addVolume("db", usedBy("pg.1"))
		elapse(time.Minute)
		w.wantCounts(map[string]int{"db": 1})
	})
}

func TestStateIsBackedUpAfterAServiceUpdate(t *testing.T) {
	withRepository(t, func(w *world) {
		isSaved := func(change func()) bool {
			at := time.Now()
			change()
			elapse(2 * time.Minute)
			return w.View().BackupRepository("offsite").Backups.Last.TakenAt.After(at)
		}
		setUpdate := func(status swarm.UpdateStatus) func() {
			return func() {
				s := *w.View().Service("web")
				s.UpdateStatus = &status
				w.Put(&s)
			}
		}
		elapse(5 * time.Minute)
		if !isSaved(func() { w.addService("web") }) {
			t.Error("the repository lacks the new service")
		}
		if isSaved(setUpdate(swarm.UpdateStatus{State: swarm.UpdateStateUpdating})) {
			t.Error("the state was backed up during the update")
		}
		if !isSaved(setUpdate(swarm.UpdateStatus{State: swarm.UpdateStateCompleted, CompletedAt: new(time.Now())})) {
			t.Error("the repository lacks the update")
		}
	})
}

func TestStateIsBackedUpAfterDeploys(t *testing.T) {
	withRepository(t, func(w *world) {
		stateTakenAt := func() time.Time { return w.View().BackupRepository("offsite").Backups.Last.TakenAt }
		elapse(5 * time.Minute)
		before := stateTakenAt()
		w.Put(&state.Stack{Name: "shop", Phase: stackspec.Failed})
		elapse(5 * time.Minute)
		if !stateTakenAt().Equal(before) {
			t.Error("the state was backed up after a failed deploy")
		}
		var stored int
		w.locked(func() { stored = w.stored })
		for revision := range uint64(10) {
			elapse(2 * time.Second)
			w.Put(&state.Stack{Name: "shop", Phase: stackspec.Deployed, Revision: revision})
		}
		deployedAt := time.Now()
		elapse(10 * time.Minute)
		w.locked(func() { stored = w.stored - stored })
		if age := stateTakenAt().Sub(deployedAt); age < 0 || age > minStateInterval || stored != 2 {
			t.Errorf("the last of %d backups was taken %s after the last deploy", stored, age)
		}
	})
}
