package image

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// beforeUpdate has tasks that an update will replace on n1 and n2, and others that it will not.
func beforeUpdate() *statetest.Store {
	service, revision := statetest.Service("web", 5)
	return statetest.New(service, revision,
		statetest.Node("n1"), statetest.Node("n2"), statetest.Node("left"), statetest.Node("unused"),
		statetest.Node("down", statetest.Down), statetest.Node("paused", statetest.Paused),
		statetest.Task("t1", "web", 1, "n2"), statetest.Task("t2", "web", 2, "n1"), statetest.Task("t3", "web", 3, "n2"),
		statetest.Task("t4", "web", 4, "down"), statetest.Task("t5", "web", 5, "paused"),
		statetest.Task("t0", "web", 1, "left", statetest.Desired(taskstate.Shutdown)),
	)
}

// updateTo returns the service and the revision of an update to a built image.
func updateTo(number uint64, status swarm.UpdateState) (*state.Service, *state.Revision) {
	service, revision := statetest.Service("web", 5)
	service.Revision, service.UpdateStatus = number, &swarm.UpdateStatus{State: status}
	revision.Number, revision.Run, revision.RegistryAuth = number, &runspec.Spec{ImageID: testID}, "auth"
	return service, revision
}

func TestPlanPrepull(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*state.Revision)
		want   []string
	}{
		"new image":  {func(*state.Revision) {}, []string{"n2", "n1"}},
		"same image": {func(r *state.Revision) { r.Run = nil }, nil},
		"never pull": {func(r *state.Revision) { r.Run.Pull = runspec.PullNever }, nil},
		"new constraints": {func(r *state.Revision) {
			r.Spec.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.role==manager"}}
		}, nil},
	} {
		store := beforeUpdate()
		service, revision := updateTo(2, swarm.UpdateStateUpdating)
		c.change(revision)
		store.Put(service, revision)
		image, nodes := planPrepull(store.View(), service)
		if !slices.Equal(nodes, c.want) || len(nodes) > 0 && (image.ImageID != testID || image.Auth != "auth") {
			t.Errorf("%s: %+v on %v, want %v", name, image, nodes, c.want)
		}
		for n := range store.View().Nodes() {
			if got := needs(store.View(), n.ID, testID); got != slices.Contains(c.want, n.ID) {
				t.Errorf("%s: %s may fetch the image: %t", name, n.ID, got)
			}
		}
	}
}

func TestPrepullsFollowTheUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := beforeUpdate()
		var started, cancelled atomic.Int32
		pull := func(ctx context.Context, _ string, _ assignment.Prepull) error {
			started.Add(1)
			<-ctx.Done()
			cancelled.Add(1)
			return ctx.Err()
		}
		expect := func(when string, wantStarted, wantCancelled int32) {
			t.Helper()
			<-time.After(time.Second)
			if started.Load() != wantStarted || cancelled.Load() != wantCancelled {
				t.Errorf("%s: %d started and %d cancelled, want %d and %d", when, started.Load(), cancelled.Load(), wantStarted, wantCancelled)
			}
		}
		store.Put(updateTo(2, swarm.UpdateStateUpdating))
		go Prepuller{Store: store, Pull: pull, Log: slog.Default()}.Run(t.Context())
		expect("new leader", 2, 0)
		store.Put(updateTo(2, swarm.UpdateStateUpdating))
		expect("same update", 2, 0)
		store.Put(updateTo(3, swarm.UpdateStateRollbackStarted))
		expect("rollback", 4, 2)
		store.Put(updateTo(3, swarm.UpdateStateRollbackPaused))
		expect("pause", 4, 4)
		store.Put(updateTo(4, swarm.UpdateStateUpdating))
		expect("next update", 6, 4)
		store.Apply(state.Delete(state.KindService, "web"))
		expect("removal", 6, 6)
	})
}
