package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/node/listener"
	"shoal/raftstore/state/statetest"
	"shoal/worker/session"
)

func TestSessionThroughTheClusterPort(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	store := statetest.New(service, revision, statetest.Node("w1"), statetest.Task("a", "web", 1, "w1", statetest.Observed(taskstate.Assigned)))
	h := newHall(t)
	manage(t, h, store)
	addr := h.doors.Door(listener.ProtocolSession).Addr().String()
	lines := make(chan assignment.Down, 100)
	s := h.worker("w1", addr, func(config *session.Config) {
		config.Apply = func(d assignment.Down) error { lines <- d; return nil }
	})
	run(t, s.Run)
	if first := next(t, lines); !first.Full || len(first.Tasks) != 1 || first.Tasks[0].ID != "a" {
		t.Errorf("first line %+v", first)
	}
	for changed := store.Changed(); store.View().Task("a").Status.State != taskstate.Running; changed = store.Changed() {
		s.Report("a", taskstate.Status{State: taskstate.Running})
		next(t, changed)
	}
	refused := make(chan error, 100)
	stranger := h.worker("w9", addr, func(config *session.Config) {
		config.OnRefused = func(err error) { refused <- err }
	})
	run(t, stranger.Run)
	if err := next(t, refused); !errdefs.IsPermissionDenied(err) || !strings.Contains(err.Error(), "node w9 was removed") {
		t.Errorf("a stranger is told %v", err)
	}
}

// run runs f until the test ends, and waits for it.
func run(t testing.TB, f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); _ = f(ctx) }() // it ends with ctx
	t.Cleanup(func() { cancel(); <-done })
}

func next[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(2 * time.Minute):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}
