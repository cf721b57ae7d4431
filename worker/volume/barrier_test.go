package volume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
)

// inBackground runs fn until it has returned or is blocked, and returns where its result arrives.
func inBackground(fn func() error) chan error {
	result := make(chan error, 1)
	go func() { result <- fn() }()
	synctest.Wait()
	return result
}

func TestSnapshotPassesAStageOnlyWhenTheLeaderAdvances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a Agent
		advance := func(stage volumerpc.Stage) chan error {
			return inBackground(func() error { return a.Advance(t.Context(), volumerpc.Advance{Barrier: "b", Stage: stage}) })
		}
		reached := advance(volumerpc.Precopied) // before the snapshot has begun
		gate, leave := a.barriers.enter("b")
		for stage := volumerpc.Precopied; stage < volumerpc.Captured; stage++ {
			if len(reached) > 0 {
				t.Fatalf("stage %d is reported before it is reached", stage)
			}
			passed := inBackground(func() error { return gate.pass(t.Context(), stage) })
			if err := <-reached; err != nil || len(passed) > 0 {
				t.Fatalf("stage %d: the leader got %v, or the snapshot has not waited", stage, err)
			}
			reached = advance(stage + 1)
			if err := <-passed; err != nil {
				t.Fatal(err)
			}
		}
		gate.reach(volumerpc.Captured)
		leave()
		if err := <-reached; err != nil || len(a.barriers.byID) > 0 {
			t.Errorf("got %v, and these barriers are left: %v", err, a.barriers.byID)
		}
	})
}

func TestLostLeaderDoesNotKeepWritersPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all barriers
		gate, leave := all.enter("b")
		defer leave()
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := gate.pass(ctx, volumerpc.Paused); !errdefs.IsUnavailable(err) || time.Since(began) != 5*time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}
