package operation

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/plan/explain"
	"shoal/manager/plan/query"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// withFence runs a service on node a, whose volumes db and wal are on shared storage and have different leases.
func withFence(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		cluster := *w.View().Cluster()
		cluster.FeatureLevel = state.Level
		storage := volumespec.Storage{Driver: volumespec.Shared, Path: "/nas"}
		w.Put(&cluster, &state.VolumeClass{Spec: volumespec.Class{Name: "nas", Storage: storage, Fence: "run:power"}})
		for n := range w.View().Nodes() {
			w.editNode(n.ID, func(n *state.Node) { n.Spec.Role = swarm.NodeRoleManager })
		}
		for name, after := range map[string]time.Duration{"db": 15 * time.Second, "wal": time.Minute} {
			w.addVolume(name, func(p *state.PersistentVolume, c *volumespec.Claim) {
				p.Class = "nas"
				p.Location.Storage = storage
				c.Class = "nas"
				c.Access = volumespec.SingleWriter
				c.Failover = &volumespec.Failover{After: after}
			})
		}
		w.addService("pg", mounts("db", "wal"))
		w.addService("power")
		w.renewFor(20 * time.Second)
		if problem := w.volume("db").FailoverProblem; problem != "" {
			w.t.Fatal(problem)
		}
		test(w)
	})
}

func (w *world) attempts() (count int) {
	for range w.View().OneOffs() {
		count++
	}
	return count
}

func TestFenceTakesAllVolumesOfItsNode(t *testing.T) {
	withFence(t, func(w *world) {
		w.power("a", false)
		elapse(18 * time.Second)
		if w.attempts() != 0 {
			w.t.Fatal("the fence has begun before the lease has ended")
		}
		elapse(5 * time.Second)
		if volumes := w.View().AwaitingFence("a"); len(volumes) != 2 || w.attempts() != 1 {
			w.t.Fatalf("%d volumes wait for %d attempts", len(volumes), w.attempts())
		}
		for attempt := range w.View().OneOffs() {
			if owner := w.View().PolicyOwner(attempt.ID); owner.Spec.Name != "power" {
				w.t.Errorf("the attempt has the network policy of %s", owner.Spec.Name)
			}
		}
		w.power("a", true)
		if grant := w.renewFor(time.Minute); len(grant.Leases)+len(grant.Released) > 0 {
			w.t.Errorf("the node that has returned got %+v", grant)
		}
		w.checkOn("a")

		w.editNode("a", func(n *state.Node) { n.Description.Hostname = "host-a" }) // "a" may be the start of an ID
		v := w.View()
		refusals, advice := scheduler.Examine(v, statetest.Task("new", v.ServiceByName("power").ID, 2, "a"), time.Now())
		if len(refusals) != 1 || !refusals[0].Lacks(scheduler.AwaitFence) || len(advice) > 0 {
			w.t.Errorf("a new task on that node is refused for %+v, with the advice %+v", refusals, advice)
		}
		why, err := explain.Explainer{RoleWaits: func(string) string { return "" }}.Why(t.Context(), v, "host-a", time.Now())
		const cancel = "shoal volume update --failover none db && shoal volume update --failover none wal"
		if err != nil || !strings.Contains(strings.Join(why.Fixes, "\n"), cancel) {
			w.t.Errorf("why: %+v, %v", why, err)
		}
	})
}

func TestFenceIsHeldBack(t *testing.T) {
	for want, prepare := range map[string]func(*world){
		"rescheduling is suspended": func(w *world) { w.suspended.Store(true) },
		"of its fence does not exist": func(w *world) {
			w.Apply(state.Delete(state.KindService, w.View().ServiceByName("power").ID))
		},
		"could power off the wrong host": func(w *world) {
			w.editNode("b", func(n *state.Node) { n.Description.Hostname = w.View().Hostname("a") })
		},
		"would lose their quorum": func(w *world) {
			w.power("a", false)
			elapse(time.Minute)
			w.power("a", true)
			w.power("b", false)
			elapse(fenceTimeout)
		},
	} {
		withFence(t, func(w *world) {
			prepare(w)
			if w.View().FenceOf(w.volume("db")) == nil {
				w.power("a", false)
			}
			elapse(time.Minute)
			w.checkOn("a")
			if problem := w.volume("db").FailoverProblem; !strings.Contains(problem, want) || w.attempts() != 0 {
				w.t.Errorf("%d attempts, and the problem %q; want %q", w.attempts(), problem, want)
			}
		})
	}
}

func TestFenceCountsOnlyVoters(t *testing.T) {
	v := statetest.View(statetest.Node("a", statetest.Manager), statetest.Node("b", statetest.Manager, statetest.Down),
		statetest.Node("c", statetest.Manager), statetest.Node("d", statetest.Manager), statetest.Node("e", statetest.Manager))
	peers := []query.Peer{{NodeID: "a"}, {NodeID: "b"}, {NodeID: "c"}, {NodeID: "d", Standby: true}, {NodeID: "e", Standby: true}}
	pl := &failoverPlanner{v: v, peers: func() []query.Peer { return peers }}
	for nodeID, isNeeded := range map[string]bool{"a": true, "d": false} {
		if err := pl.checkQuorum(&state.PersistentVolume{Location: volumespec.Location{NodeID: nodeID}}); (err != nil) != isNeeded {
			t.Errorf("fencing %s: %v", nodeID, err)
		}
	}
}

func TestFenceNeedsNoConfirmedLease(t *testing.T) {
	withFence(t, func(w *world) {
		w.power("a", false)
		p := *w.volume("db")
		p.Lease = nil
		w.Put(&p)
		elapse(40 * time.Second) // the lease of wal has not ended
		if w.attempts() != 1 {
			w.t.Errorf("%d attempts: %s", w.attempts(), w.volume("db").FailoverProblem)
		}
	})
}

// The end of a lease lets a fence power a host off, so each condition alone must prevent it.
func TestUnconfirmedLeaseEndsOnlyOnALostNode(t *testing.T) {
	const after = 15 * time.Second // of the volume db
	for name, c := range map[string]struct {
		downFor, silence time.Duration
		isLocal, ends    bool
	}{
		"lost":                        {downFor: after, silence: after + leaseMargin, ends: true},
		"ready":                       {silence: time.Hour},
		"down only briefly":           {downFor: after - time.Second, silence: time.Hour},
		"heard from, or a new leader": {downFor: time.Hour, silence: after + leaseMargin - time.Second},
		"local data":                  {downFor: time.Hour, silence: time.Hour, isLocal: true},
	} {
		withFence(t, func(w *world) {
			w.power("a", c.downFor == 0)
			w.editNode("a", func(n *state.Node) { n.DownSince = time.Now().Add(-c.downFor) })
			p := *w.volume("db")
			p.Lease = nil
			if c.isLocal {
				p.Location.Storage = volumespec.Storage{Driver: volumespec.Directory}
			}
			pl := &failoverPlanner{v: w.View(), now: time.Now(), silence: c.silence}
			hasEnded := pl.endUnconfirmedLease(&p)
			if hasEnded != c.ends || hasEnded != (len(pl.changes) == 1) {
				w.t.Errorf("%s: ended is %t with %d changes, want %t", name, hasEnded, len(pl.changes), c.ends)
			}
		})
	}
}
