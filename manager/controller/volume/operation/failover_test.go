package operation

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

func (w *world) LinearizableUpdate(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	return w.Update(ctx, plan)
}

// renewFor has node a renew and confirm its leases for a time, and returns the last grant.
func (w *world) renewFor(d time.Duration) (grant assignment.LeaseGrant) {
	request := assignment.LeaseRequest{NodeID: "a", Guarded: map[string]string{}}
	for end := time.Now().Add(d); time.Now().Before(end); elapse(time.Second) {
		var failover *Failover
		w.locked(func() { failover = w.failover })
		var err error
		grant, err = failover.Renew(w.t.Context(), w, request)
		if err != nil {
			w.t.Fatal(err)
		}
		for id, lease := range grant.Leases {
			request.Guarded[id] = lease.Version
		}
	}
	return grant
}

// withFailover runs a service on node a, whose volumes db and wal are ready to fail over to node b.
func withFailover(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		for n := range w.View().Nodes() {
			w.editNode(n.ID, func(n *state.Node) { n.Spec.Role = swarm.NodeRoleManager })
		}
		for _, name := range []string{"db", "wal"} {
			w.addVolume(name, func(_ *state.PersistentVolume, c *volumespec.Claim) {
				c.Standby = &volumespec.Standby{Every: time.Minute, Node: "b"}
				c.Failover = &volumespec.Failover{After: 30 * time.Second, MaxLoss: 3 * time.Minute}
			})
		}
		w.addService("pg", mounts("db", "wal"))
		w.renewFor(80 * time.Second)
		if problem := w.volume("db").FailoverProblem; problem != "" {
			w.t.Fatal(problem)
		}
		test(w)
	})
}

func (w *world) checkOn(nodeID string) {
	w.t.Helper()
	for _, name := range []string{"db", "wal"} {
		if p := w.volume(name); p.Location.NodeID != nodeID {
			w.t.Fatalf("%s is on %s, want %s; problem: %q", name, p.Location.NodeID, nodeID, p.FailoverProblem)
		}
	}
}

func TestFailoverWaitsForTheLeaseOfAnEarlierLeader(t *testing.T) {
	withFailover(t, func(w *world) {
		w.power("a", false)
		elapse(20 * time.Second)
		w.locked(func() { w.depose() })
		elected := time.Now()
		elapse(34 * time.Second)
		w.checkOn("a")
		elapse(5 * time.Second)
		w.checkOn("b")
		r := w.volume("db").LastFailover
		if r == nil || !r.LostTo.Equal(elected.Add(30*time.Second)) || r.LostTo.Sub(r.LostFrom) > 3*time.Minute {
			w.t.Errorf("recorded %+v", r)
		}
		if grant := w.renewFor(time.Second); len(grant.Leases)+len(grant.Released) > 0 {
			w.t.Errorf("the old node got %+v", grant)
		}
	})
}

func TestFailoverIsRefused(t *testing.T) {
	for want, prepare := range map[string]func(*world){
		"too old for max_loss 3m0s": func(w *world) {
			w.power("b", false)
			w.renewFor(140 * time.Second) // the copy exceeds max_loss only while the last lease runs
			w.power("a", false)
			w.power("b", true)
		},
		"no standby copy of its current data": func(w *world) {
			w.run(snapshot("db", "before"))
			w.power("b", false)
			w.run(w.restore("db", volumespec.Restore{Snapshot: "before"}))
			w.renewFor(3 * time.Second)
			w.power("a", false)
			w.power("b", true)
		},
		"standby copy is unavailable": func(w *world) { w.power("b", false) },
		"rescheduling is suspended":   func(w *world) { w.suspended.Store(true) },
		"without volume wal":          func(w *world) { w.editClaim("wal", func(c *volumespec.Claim) { c.Failover = nil }) },
		"has not confirmed the lease": func(w *world) {
			restored := *w.View().Cluster()
			restored.Era++
			w.Put(&restored)
		},
	} {
		t.Run(want, func(t *testing.T) {
			withFailover(t, func(w *world) {
				prepare(w)
				w.power("a", false)
				elapse(time.Minute)
				w.checkOn("a")
				wantError(w.t, w.volume("db").FailoverProblem, want)
			})
		})
	}
}

func TestFailoverCancelsAnOperationOnTheLostNode(t *testing.T) {
	withFailover(t, func(w *world) {
		op := w.start(move("db", "c"))
		w.power("a", false)
		elapse(40 * time.Second)
		w.checkOn("b")
		wantError(w.t, w.View().VolumeOperation(op.ID).Error, "fails over")
	})
}

func TestRenewalEndsAFailoverThatHasNotSwitched(t *testing.T) {
	withFailover(t, func(w *world) {
		w.stallAt("inventory 0")
		w.power("a", false)
		elapse(40 * time.Second)
		op := w.View().VolumeOperation(w.volume("db").Operation)
		w.power("a", true)
		w.renewFor(3 * time.Second)
		w.checkServing("db", "a")
		wantError(w.t, w.View().VolumeOperation(op.ID).Error, "has returned")
	})
}

func TestRenewalsAreNotStored(t *testing.T) {
	withFailover(t, func(w *world) {
		request := assignment.LeaseRequest{NodeID: "a", Guarded: map[string]string{}}
		for id, lease := range w.renewFor(2 * time.Second).Leases {
			request.Guarded[id] = lease.Version
		}
		if grant, changes := planRenewal(w.View(), request); len(grant.Leases) != 2 || len(changes) > 0 {
			w.t.Errorf("granted %+v with the changes %v", grant, changes)
		}
	})
}

func TestManualPromotionWaitsForTheLease(t *testing.T) {
	withFailover(t, func(w *world) {
		w.power("a", false)
		op := w.start(promote("db"))
		elapse(33 * time.Second)
		w.checkOn("a")
		wantError(w.t, Describe(w.View(), w.View().VolumeOperation(op.ID)).Step, "waiting for the lease")
		elapse(5 * time.Second)
		w.checkOn("b")
	})
}

func TestStandbyThatIsTurnedOffAndOn(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db")
		for _, nodeIsUp := range []bool{true, false} {
			w.enableStandby("db", time.Hour)
			if standbyCopy(w.View(), w.volume("db").ID, standbyComplete) == nil {
				w.t.Fatal("the first copy waits for the interval")
			}
			w.power("a", nodeIsUp)
			w.editClaim("db", func(c *volumespec.Claim) { c.Standby = nil })
			elapse(5 * time.Second)
		}
		trash := slices.DeleteFunc(w.trash(), func(p *state.PersistentVolume) bool { return p.Phase != volumespec.Trashed })
		if len(trash) != 1 || trash[0].Location.NodeID != "b" || !trash[0].DeleteAt.IsZero() {
			w.t.Errorf("the trash has %+v, want only the copy of the unreachable volume", trash)
		}
	})
}
