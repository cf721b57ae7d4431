package operation

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// keepLeases is renewFor on a node whose guard already enforces the leases.
func (w *world) keepLeases(d time.Duration) {
	request := assignment.LeaseRequest{NodeID: "a", Guarded: map[string]string{}}
	grant, _ := planRenewal(w.View(), request)
	for id, lease := range grant.Leases {
		request.Guarded[id] = lease.Version
	}
	for end := time.Now().Add(d); time.Now().Before(end); elapse(time.Second) {
		var failover *Failover
		w.locked(func() { failover = w.failover })
		if _, err := failover.Renew(w.t.Context(), w, request); err != nil {
			w.t.Fatal(err)
		}
	}
}

// stopTasks ends the tasks after a last write, and leaves a replacement pending, as a drain does.
func (w *world) stopTasks() {
	w.locked(func() {
		_ = w.Update(context.Background(), func(v *state.View) (changes []state.Change, _ error) {
			w.write(v)
			for t := range v.Tasks() {
				changes = append(changes, state.Delete(state.KindTask, t.ID))
			}
			for p := range v.PersistentVolumes("") {
				next := *p
				next.IdleSince = time.Now()
				next.Slots = []string{"pg.1"}
				changes = append(changes, state.Put(&next))
			}
			return append(changes, state.Put(statetest.Task("next", "pg", 1, "", statetest.Observed(taskstate.Pending)))), nil
		})
	})
}

func (w *world) checkAllWritesOn(nodeID string) {
	w.t.Helper()
	w.checkOn(nodeID)
	for _, name := range []string{"db", "wal"} {
		var acked int
		w.locked(func() { acked = w.acked[name] })
		if got := w.data(w.volume(name).Location); got != acked {
			w.t.Errorf("%s has write %d of %d", name, got, acked)
		}
	}
}

func (w *world) failSnapshots() {
	w.setHook(func(_ context.Context, point string) error {
		if strings.HasPrefix(point, "snapshot") {
			return errors.New("disk error")
		}
		return nil
	})
}

func TestDrainRefreshesTheStandby(t *testing.T) {
	for _, start := range []func(*testing.T, func(*world)){withFailover, withCurrentFailover} {
		start(t, func(w *world) {
			w.editNode("a", statetest.Drained)
			w.stopTasks()
			w.keepLeases(2 * time.Second)
			w.checkAutomatic()
			w.power("a", false)
			elapse(40 * time.Second)
			w.checkAllWritesOn("b")
			wantError(w.t, w.volume("db").LastFailover, "with all writes")
		})
	}
}

func TestDrainRefreshesAStandbyWithoutFailover(t *testing.T) {
	withCurrentFailover(t, func(w *world) {
		for _, name := range []string{"db", "wal"} {
			w.editClaim(name, func(c *volumespec.Claim) { c.Failover = nil })
		}
		w.editNode("a", statetest.Drained)
		w.stopTasks()
		elapse(2 * time.Second)
		w.power("a", false)
		w.run(promote("db"))
		w.checkAllWritesOn("b")
	})
}

func TestDrainedVolumeIsNotReplacedByAnOlderCopy(t *testing.T) {
	for name, afterDrain := range map[string]func(*world){
		"the daemon stops before the task is reported": func(w *world) {},
		"the refresh fails": func(w *world) {
			w.failSnapshots()
			w.stopTasks()
			w.keepLeases(20 * time.Second)
			wantError(w.t, w.volume("db").FailoverProblem, "disk error")
		},
		"the node is activated while it is off": func(w *world) {
			elapse(time.Second)
			w.power("a", false)
			w.editNode("a", func(n *state.Node) { n.Spec.Availability = "active" })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentFailover(t, func(w *world) {
				w.editNode("a", statetest.Drained)
				afterDrain(w)
				elapse(time.Second)
				w.power("a", false)
				w.locked(func() { w.depose() })
				elapse(10 * time.Minute)
				w.checkOn("a")
				wantError(w.t, w.volume("db").FailoverProblem, "lacks the last writes")
				wantError(w.t, w.volume("db").FailoverFix, "shoal volume promote db")
				w.run(promote("db"))
			})
		})
	}
}

func TestFailedFinalRefreshIsRepeated(t *testing.T) {
	withFailover(t, func(w *world) {
		w.failSnapshots()
		w.editNode("a", statetest.Drained)
		w.stopTasks()
		w.keepLeases(3 * time.Second)
		wantError(w.t, w.volume("db").FailoverProblem, "lacks the last writes")
		w.setHook(nil)
		w.keepLeases(finalRefreshPause)
		w.checkAutomatic()
	})
}

func TestFailoverDespiteADrain(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"of a lost node": func(w *world) {
			w.power("a", false)
			w.editNode("a", statetest.Drained)
		},
		"that has ended": func(w *world) {
			w.editNode("a", statetest.Drained)
			w.keepLeases(time.Second)
			w.editNode("a", func(n *state.Node) { n.Spec.Availability = "active" })
			w.keepLeases(time.Second)
			w.power("a", false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentFailover(t, func(w *world) {
				lose(w)
				elapse(40 * time.Second)
				w.checkOn("b")
			})
		})
	}
}

// restart elects a new leader, which then hears of the start of some daemons.
func (w *world) restart(nodes ...string) {
	w.locked(func() { w.depose() })
	elapse(time.Second)
	for _, nodeID := range nodes {
		w.editNode(nodeID, func(n *state.Node) { n.BootedAt = time.Now() })
	}
}

func TestFailoverWaitsAfterARestartOfTheCluster(t *testing.T) {
	withCurrentFailover(t, func(w *world) {
		w.power("a", false)
		w.restart("b", "c")
		elapse(10 * time.Second)
		w.restart() // the next leader waits too
		elapse(restartWait - 20*time.Second)
		w.checkOn("a")
		wantError(w.t, w.volume("db").FailoverProblem, "the cluster has restarted")
		elapse(20 * time.Second)
		w.checkOn("b")
	})
	withFailover(t, func(w *world) {
		w.power("a", false)
		w.restart("b", "c")
		elapse(restartWait - 10*time.Second)
		w.checkOn("a")
		elapse(20 * time.Second)
		w.checkOn("b")
	})
}

func TestOnlyARestartOfTheClusterDelaysFailover(t *testing.T) {
	for name, before := range map[string]func(*world){
		"one manager restarts": func(w *world) {
			w.power("a", false)
			w.restart("b")
		},
		"the node has returned since": func(w *world) {
			w.restart("b", "c")
			elapse(10 * time.Second)
			w.keepLeases(3 * time.Second)
			w.power("a", false)
			w.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentFailover(t, func(w *world) {
				before(w)
				elapse(40 * time.Second)
				w.checkOn("b")
			})
		})
	}
}

// A daemon that has stopped cleanly leaves its node ready for a while, and a pending task is anchored by only one of its volumes.
func TestAllVolumesOfADrainedTaskFailOver(t *testing.T) {
	withCurrentFailover(t, func(w *world) {
		w.editNode("a", func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityDrain })
		w.stopTasks()
		w.keepLeases(10 * time.Second)
		elapse(time.Minute)
		w.power("a", false)
		elapse(time.Minute)
		w.checkAllWritesOn("b")
	})
}
