package disk

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestFenceOvertakesAQueuedCallOfItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCloud(t)
		class, _ := w.View().VolumeClass("cloud")
		class.Fence = volumespec.FenceDetach
		claim := *w.View().VolumeClaim("data")
		claim.Spec.Failover = &volumespec.Failover{}
		w.Put(&state.VolumeClass{Spec: class}, &claim)
		w.start("a")
		w.expect("create", "attach a", "mount a")
		w.commit(control.PlanVolumeResize(w.View(), "data", 20))
		queue := w.reconciler.lane(laneKey{plugin: "cloud"}).queue
		queue.TryAcquire(maxCallsWithoutNode)
		var reconcile sync.WaitGroup
		reconcile.Go(func() { w.reconciler.Reconcile(t.Context(), "location") })
		synctest.Wait()
		w.calls = nil
		p := *w.volume()
		p.Fence = &state.VolumeFence{NodeID: "a"}
		w.Put(&p, statetest.Node("a", statetest.Down))
		synctest.Wait()
		if !slices.Contains(w.calls, "detach a") {
			t.Errorf("calls while the queue is blocked: %q", w.calls)
		}
		queue.Release(maxCallsWithoutNode)
		reconcile.Wait()
	})
}

// slowAgent takes a second for each call.
type slowAgent struct{ *world }

func (slowAgent) CallDriver(context.Context, volumerpc.DiskRequest) (volumerpc.DiskResult, error) {
	<-time.After(time.Second)
	return volumerpc.DiskResult{}, nil
}

func TestCallWaitsOnlyForThoseOfItsNode(t *testing.T) {
	const callTime = 2 * time.Second // with its ping
	for name, c := range map[string]struct {
		verb       volumerpc.DiskVerb
		nodeHandle string
		want       time.Duration
	}{
		"an attachment to the same node": {volumerpc.AttachDisk, "a", 4 * callTime},
		"a fence of the same node":       {volumerpc.DetachDisk, "a", 2 * callTime},
		"an attachment to another node":  {volumerpc.AttachDisk, "b", callTime},
		"a creation":                     {volumerpc.CreateDisk, "", callTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newCloud(t)
			r := New(Config{Store: w.Store, Agent: func(string) volumerpc.Agent { return slowAgent{w} }})
			class, _ := w.View().VolumeClass("cloud")
			send := func(verb volumerpc.DiskVerb, nodeHandle string) {
				request := classRequest(verb, class)
				request.NodeHandle = nodeHandle
				r.callController(t.Context(), request)
			}
			began := time.Now()
			var calls sync.WaitGroup
			defer calls.Wait()
			for range 3 {
				calls.Go(func() { send(volumerpc.AttachDisk, "a") })
				calls.Go(func() { send(volumerpc.CreateDisk, "") })
			}
			synctest.Wait()
			send(c.verb, c.nodeHandle)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s took %s, want %s", name, took, c.want)
			}
		})
	}
}

func TestConcurrentFailuresOfAControllerSkipOnlyIt(t *testing.T) {
	r := New(Config{})
	nodeIDs := []string{"a", "b"}
	for _, want := range []string{"b", "a", "b"} {
		failed := r.preferredNode("cloud", nodeIDs)
		r.avoid("cloud", failed)
		r.avoid("cloud", failed)
		if got := r.preferredNode("cloud", nodeIDs); got != want {
			t.Errorf("after %s, the controller on %s is called", failed, got)
		}
	}
}
