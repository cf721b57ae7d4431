package operation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/manager/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestVolumeIsProtectedRightAfterAFailover(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.addService("pg", mounts("db"))
		w.enableStandby("db", time.Hour)
		elapse(time.Minute)
		old := slices.Collect(w.View().TasksOfVolume(w.volume("db").ID))[0]
		w.power("a", false)
		w.run(promote("db"))
		stranded := *old // its node cannot report that it has ended
		stranded.ID, stranded.ServiceID = "stranded", "other"
		w.Put(&stranded)
		w.editClaim("db", func(c *volumespec.Claim) { c.Standby.Node = "" })
		elapse(10 * time.Second)
		if s := standbyCopy(w.View(), w.volume("db").ID, standbyComplete); s == nil || s.Location.NodeID != "c" {
			t.Errorf("the new standby copy is %+v", s)
		}
		w.run(snapshot("db", "after"))
		w.run(move("db", "c"))
	})
}

func TestEmptyVolumeKeepsTheStandbyCopy(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.enableStandby("db", time.Minute)
		elapse(2 * time.Minute)
		standby := standbyCopy(w.View(), w.volume("db").ID, standbyComplete).Location
		w.power("a", false)
		err := w.Update(t.Context(), func(v *state.View) ([]state.Change, error) {
			return control.PlanVolumeRebind(v, "db", volumespec.Rebind{Empty: true}, "old", time.Now())
		})
		kept := func(p *state.PersistentVolume) bool { return p.Location.ID == standby.ID && p.DeleteAt.IsZero() }
		if err != nil || !slices.ContainsFunc(w.trash(), kept) || standbyCopy(w.View(), w.volume("db").ID, standbyComplete) != nil {
			t.Errorf("the standby copy is not in the trash for good: %v, %+v", err, w.trash())
		}
	})
}

func TestWipedVolumeKeepsTheStandbyCopy(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.enableStandby("db", time.Hour)
		elapse(time.Minute)
		p := w.volume("db")
		standby := standbyCopy(w.View(), p.ID, standbyComplete)
		refresh := &state.VolumeOperation{ID: "refresh", Type: typeStandby, Step: stepCopy, Background: true, TakenAt: time.Now()}
		refresh.Parts = []state.VolumePart{{VolumeID: p.ID, Snapshot: volumespec.Location{ID: "source"}, To: volumespec.Location{ID: "spare"}}}
		err := w.Update(t.Context(), func(v *state.View) ([]state.Change, error) {
			return planAdvance(v, refresh, volumerpc.Result{Bytes: []int64{0}}, time.Now()), nil
		})
		if trash := w.trash(); err != nil || len(trash) != 1 || trash[0].Location.ID != standby.Location.ID {
			t.Errorf("the trash has %+v, %v; want the previous standby copy", trash, err)
		}
	})
}

func TestMoveFailsWhenADeployExcludesItsTarget(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		w.addService("pg", mounts("db"))
		w.stallAt("copy 1")
		op := w.start(move("db", "b"))
		w.addService("pg", mounts("db"), func(s *swarm.ServiceSpec) {
			s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.id==a"}}
		})
		wantError(t, w.wait(op).Error, "the placement of service pg no longer allows node b")
		w.checkServing("db", "a")
	})
}

func TestDrainMovesTheVolumeOfAReplicaThatIsScaledAway(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("cache", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Claimed, p.Slots = false, []string{"web.2"} })
		w.Put(statetest.Service("web", 1, mounts("cache")))
		w.run(func(pl *Planner) (*state.VolumeOperation, error) {
			ops, err := pl.Drain("a")
			if len(ops) != 2 {
				return nil, fmt.Errorf("got %d operations, want a move and the drain: %w", len(ops), err)
			}
			return ops[1], err
		})
		if nodeID := w.volume("cache").Location.NodeID; nodeID == "a" {
			t.Errorf("the volume is still on node %s", nodeID)
		}
	})
}

func TestCopiesOfAPlainVolumeHaveDifferentBackupNames(t *testing.T) {
	copyOn := func(host, slot string) *state.PersistentVolume {
		return &state.PersistentVolume{ID: host, Name: "data", Phase: volumespec.Ready, Hostname: host, Slots: []string{slot}}
	}
	first, second, other := copyOn("h1", "db.1"), copyOn("h2", "db.2"), copyOn("h3", "cache.1")
	v := statetest.View(&state.Cluster{FeatureLevel: state.Level}, first, second, other)
	for p, want := range map[*state.PersistentVolume]string{first: "data@h1", second: "data.2", other: "data@h3"} {
		if got := backupName(v, p); got != want {
			t.Errorf("the copy of %s is called %s, want %s", p.Slots, got, want)
		}
	}
}
