package operation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/manager/plan/control"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// stallAt makes every call take an hour at a point, and counts those that are there.
func (w *world) stallAt(stalled string) *atomic.Int32 {
	var waiting atomic.Int32
	w.setHook(func(ctx context.Context, point string) error {
		if point != stalled {
			return nil
		}
		waiting.Add(1)
		defer waiting.Add(-1)
		return backoff.Pause(ctx, time.Hour)
	})
	return &waiting
}

func (w *world) trash() []*state.PersistentVolume {
	return slices.DeleteFunc(slices.Collect(w.View().PersistentVolumes("")), (*state.PersistentVolume).Live)
}

func TestMoveReportsProgressAndDowntime(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.addService("pg", mounts("db"))
		w.setHook(func(ctx context.Context, point string) error {
			return backoff.Pause(ctx, map[string]time.Duration{"copy 1": 10 * time.Minute, "final 1": 7 * time.Second}[point])
		})
		op := w.start(move("db", "c"))
		elapse(time.Minute)
		got := w.controller().List(w.View())[0]
		if got.Step != "copying to c" || got.Progress != (volumespec.Progress{Bytes: gib / 2, Total: gib}) {
			t.Errorf("status is %+v", got)
		}
		w.checkServing("db", "a")
		op = w.wait(op)
		if op.Result != "moved db (1GiB) to c" || op.Downtime < 7*time.Second || op.Downtime > 8*time.Second {
			t.Errorf("result %q with downtime %s", op.Result, op.Downtime)
		}
		if old := w.trash(); len(old) != 1 || old[0].Location.NodeID != "a" || time.Until(old[0].DeleteAt).Round(time.Hour) != volumespec.TrashTime {
			t.Errorf("trash is %+v", old)
		}
	})
}

func TestDrainBoundsAndSpreadsTransfers(t *testing.T) {
	inWorld(t, func(w *world) {
		for i := range 6 {
			w.addVolume(fmt.Sprint("db", i))
		}
		w.addVolume("unused", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed = false })
		w.addVolume("logs")
		w.addService("agent", mounts("logs"), statetest.Global)
		copying := w.stallAt("copy 1")
		op := w.start(drain("a"))
		elapse(time.Minute)
		if n, availability := copying.Load(), w.View().Node("a").Spec.Availability; n != maxTransfers || availability != swarm.NodeAvailabilityPause {
			t.Errorf("%d transfers with availability %s", n, availability)
		}
		if again := w.start(drain("a")); again.ID != op.ID {
			t.Error("a second drain did not join the first")
		}
		w.setHook(nil)
		w.wait(op)
		count := map[string]int{}
		for p := range w.View().PersistentVolumes("") {
			if p.Live() {
				count[p.Location.NodeID]++
			}
		}
		if diff := cmp.Diff(map[string]int{"a": 2, "b": 3, "c": 3}, count); diff != "" {
			t.Errorf("volumes by node (-want +got):\n%s", diff)
		}
	})
}

func TestRestoreIntoAnEmptyCluster(t *testing.T) {
	for _, tc := range []struct{ ref, per, replica string }{
		{"db", "", ""}, {"db", volumespec.PerService, ""}, {"db.2", volumespec.PerReplica, "2"}, {"db.2", "", "2"},
	} {
		inWorld(t, func(w *world) {
			w.backups = []backup{
				backupOf(volumespec.Backup{ID: "new", Volume: tc.ref, TakenAt: time.Unix(2, 0)}, 7),
				backupOf(volumespec.Backup{ID: "old", Volume: tc.ref, TakenAt: time.Unix(1, 0)}, 6),
				backupOf(volumespec.Backup{ID: "other", Volume: "db.3", TakenAt: time.Unix(3, 0)}, 9),
			}
			if tc.per != "" {
				w.Put(&state.VolumeClaim{ID: "claim", Spec: volumespec.Claim{Name: "db", Per: tc.per, Size: gib}})
			}
			w.run(w.restore(tc.ref, volumespec.Restore{Repository: new(repository())}))
			if p := w.volume("db"); w.data(p.Location) != 7 || p.Replica != tc.replica || p.Claimed != (tc.per != "") || p.Claimed && p.Location.Size != gib {
				t.Errorf("%+v: restored %+v with write %d", tc, p, w.data(p.Location))
			}
			w.checkClean()
		})
	}
}

// A template such as data.{{.Task.Slot}} gives plain volumes names that look like replicas.
func TestRestoreKeepsANameThatLooksLikeAReplica(t *testing.T) {
	var backups []backup
	inWorld(t, func(w *world) {
		w.addVolume("data.1", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed, p.Hostname = false, "a" })
		w.run(backUp("data.1", repository()))
		backups = w.backups
	})
	inWorld(t, func(w *world) {
		w.backups = backups
		w.run(w.restore("data.1", volumespec.Restore{Repository: new(repository())}))
		if p := w.volume("data.1"); p == nil || p.Replica != "" || w.data(p.Location) != 100 {
			t.Errorf("restored %+v", p)
		}
	})
}

func TestTasksNeverStartEmptyAroundARestore(t *testing.T) {
	inWorld(t, func(w *world) {
		w.backups = []backup{backupOf(volumespec.Backup{ID: "b1", Volume: "db"}, 7)}
		w.addService("pg", mounts("db"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==c"}}
		})
		waits := func(want string) {
			t.Helper()
			task := statetest.Task("task", "pg", 1, "", statetest.Observed(taskstate.Pending))
			if got := binding.Resolve(w.View(), task).Fits(w.View().Node("c")); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("the task waits because of %q, want %q", got, want)
			}
		}
		w.stallAt("restore 1")
		fromBackup := volumespec.Restore{Repository: new(repository())}
		op := w.start(w.restore("db", fromBackup))
		waits("being moved or restored")
		w.start(cancel(op))
		waits("its restore did not finish: cancelled")
		w.checkClean()

		changes, err := control.PlanVolumeRebind(w.View(), "db", volumespec.Rebind{Empty: true}, "trash", time.Now())
		if err != nil || len(changes) != 1 || changes[0].Object().(*state.PersistentVolume).Phase != volumespec.Pending {
			t.Errorf("rebind --empty plans %v, %v", changes, err)
		}
		w.setHook(nil)
		w.run(w.restore("db", fromBackup))
		waits("")
	})
}

func TestScheduleKeepsExactCounts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db", func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Snapshots = &volumespec.Schedule{Every: 6 * time.Hour, Keep: 8, KeepDaily: 7}
		})
		elapse(time.Second)
		w.run(snapshot("db", "manual"))
		for range 30 {
			elapse(24 * time.Hour)
			w.locked(func() { w.depose() })
		}
		w.checkClean()
		list, _ := Snapshots(w.View(), "db")
		var got []string
		for _, s := range list {
			got = append(got, strings.TrimPrefix(s.Name, "auto-200001"))
		}
		want := []string{
			"manual", "25-180000", "26-180000", "27-180000", "28-180000",
			"29-060000", "29-120000", "29-180000", "30-000000", "30-060000", "30-120000", "30-180000", "31-000000",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("snapshots (-want +got):\n%s", diff)
		}
		if ops := w.controller().List(w.View()); len(ops) != 2 {
			t.Errorf("%d operations are kept, want the manual one and the last scheduled one", len(ops))
		}

		p := w.volume("db")
		w.locked(func() { delete(w.disks, p.Location.ID) })
		w.Apply(state.Delete(state.KindPersistentVolume, p.ID))
		if w.checkClean(); len(w.disks) != 0 {
			t.Errorf("%d snapshots outlive their volume", len(w.disks))
		}
	})
}

func (w *world) metric(name, kind string) float64 {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(w.controller().metrics)
	families, _ := registry.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && m.GetLabel()[0].GetValue() == kind {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	w.t.Fatalf("no metric %s of type %s", name, kind)
	return 0
}

func TestStandby(t *testing.T) {
	inWorld(t, func(w *world) {
		policy := func(_ *state.PersistentVolume, c *volumespec.Claim) {
			c.Standby = &volumespec.Standby{Every: time.Minute}
		}
		w.addVolume("db", policy)
		w.addVolume("wal", policy)
		w.addService("pg", mounts("db", "wal"))
		elapse(3 * time.Minute)
		var before int
		w.locked(func() { before = w.full })
		elapse(time.Hour + 20*time.Second)
		w.locked(func() {
			if w.full != before || len(w.disks) != 8 {
				t.Errorf("%d more full transfers, and %d locations", w.full-before, len(w.disks))
			}
		})
		if age := w.metric("shoal_volume_copy_age_seconds", typeStandby); age < 20 || age > 22 {
			t.Errorf("age is %v s, want 21", age)
		}

		w.power("a", false)
		elapse(time.Hour)
		op := w.run(promote("db"))
		if len(op.Parts) != 2 || w.data(op.Parts[0].To) != w.data(op.Parts[1].To) {
			t.Errorf("the volumes of one task were not promoted from the same instant: %+v", op.Parts)
		}
		w.power("a", true)
		w.checkClean()
		if old := w.trash(); len(old) != 2 || !old[0].DeleteAt.IsZero() || !old[0].Inactive {
			t.Errorf("trash is %+v, want both old copies set aside without expiry", old)
		}
		p := w.volume("db")
		if s := standbyCopy(w.View(), p.ID, standbyComplete); s == nil || s.Location.NodeID == p.Location.NodeID {
			t.Errorf("the new standby copy is %+v", s)
		}

		w.editClaim("db", func(c *volumespec.Claim) { c.Standby = nil })
		if w.checkClean(); len(slices.Collect(w.View().VolumeSnapshots(p.ID))) != 0 {
			t.Error("standby copies outlive the policy")
		}
	})
}

func TestStandbyWithoutATargetIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.power("b", false)
		w.enableStandby("db", time.Minute)
		elapse(150 * time.Second)
		ops := w.controller().List(w.View())
		if n := w.metric("shoal_volume_operation_failures_total", typeStandby); n != 6 || len(ops) != 1 {
			t.Fatalf("%v failures and %d operations, want one in 30 s and 1", n, len(ops))
		}
		wantError(t, ops[0].Error, "node b cannot be used: it is down")
	})
}

func TestBackgroundOperationsDelayNobody(t *testing.T) {
	for _, r := range []request{move("db", "c"), promote("db")} {
		inWorld(t, func(w *world) {
			w.addVolume("db")
			w.addService("pg", mounts("db"))
			w.enableStandby("db", time.Minute)
			w.editClaim("db", func(c *volumespec.Claim) { c.Snapshots = &volumespec.Schedule{Every: time.Minute, Keep: 1} })
			stalled := w.stallAt("snapshot 1")
			elapse(2 * time.Minute)
			if n := stalled.Load(); n != 1 {
				t.Errorf("%d snapshots of one volume at once", n)
			}
			begun := time.Now()
			if w.run(r); time.Since(begun) > 2*time.Second {
				t.Errorf("the operation took %s", time.Since(begun))
			}
		})
	}
}

func TestSnapshotRemoval(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.run(snapshot("db", "s1"))
		remove := func(pl *Planner) (*state.VolumeOperation, error) { return nil, pl.RemoveSnapshot("db", "s1") }
		w.stallAt("final 1")
		op := w.start(clone("db", volumespec.Clone{Claim: volumespec.Claim{Name: "copy"}, Snapshot: "s1"}))
		_, err := w.submit(remove)
		wantError(t, err, "in use by a clone")
		w.start(cancel(op))
		w.start(remove)
		if w.checkClean(); len(w.disks) != 1 {
			t.Errorf("%d locations, want only the volume", len(w.disks))
		}
	})
}

func TestHistoryIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		var last *state.VolumeOperation
		for i := range maxHistory + 10 {
			last = w.run(snapshot("db", fmt.Sprint("s", i)))
		}
		if ops := w.controller().List(w.View()); len(ops) != maxHistory || ops[maxHistory-1].ID != last.ID {
			t.Errorf("%d operations are kept", len(ops))
		}
	})
}
