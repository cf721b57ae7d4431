package dispatcher_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// stallingStore blocks updates while the lab's disk is stalled.
type stallingStore struct {
	*statetest.Store
	lab *lab
}

func (s stallingStore) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	if resumed := s.lab.stall.Load(); resumed != nil {
		select {
		case <-*resumed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return s.Store.Update(ctx, plan)
}

func TestStalledDiskMarksNoNodeDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t, 1, statetest.Node("n1"), statetest.Node("n2"))
		defer l.close()
		w := l.start("n1", "a", nil)
		settle(time.Second)
		resumed := make(chan struct{})
		l.stall.Store(&resumed)
		l.start("n2", "a", nil) // its grant blocks the reports that carry heartbeats
		settle(50 * time.Second)
		close(resumed)
		settle(10 * time.Second)
		for n := range l.store.View().Nodes() {
			if n.Status.State != swarm.NodeStateReady || !n.ReturnedAt.IsZero() {
				t.Errorf("node %s was marked down", n.ID)
			}
		}
		if !w.open.Load() {
			t.Error("the worker has no session")
		}
	})
}
