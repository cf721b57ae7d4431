package network

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// slowEngine creates networks as a busy engine does: it reserves the subnet at
// once, lists the network only later, and ignores a cancelled request.
type slowEngine struct {
	*enginetest.Fake
	delay    time.Duration
	reserved atomic.Bool
	requests sync.WaitGroup
}

func (e *slowEngine) CreateNetwork(ctx context.Context, s engine.NetworkSpec) (string, error) {
	if !e.reserved.CompareAndSwap(false, true) {
		return "", fmt.Errorf("pool overlaps: %w", errdefs.ErrPermissionDenied)
	}
	created := make(chan string, 1)
	e.requests.Go(func() {
		<-time.After(e.delay)
		id, _ := e.Fake.CreateNetwork(context.WithoutCancel(ctx), s)
		e.reserved.Store(false)
		created <- id
	})
	select {
	case id := <-created:
		return id, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// onSlowEngine returns a Network that knows the network web.
func onSlowEngine(t *testing.T, delay time.Duration) *Network {
	slow := &slowEngine{Fake: enginetest.NewFake("probe"), delay: delay}
	t.Cleanup(slow.requests.Wait)
	n, err := New(Config{
		Engine: slow, Plane: newPlane(), NodeID: testNode, ClusterID: testCluster,
		Log: slog.New(slog.DiscardHandler), Applied: func(uint64) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Apply(fabric(web()), 1)
	return n
}

func TestAttachAfterATimeoutDoesNotConflictWithItsOwnNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := onSlowEngine(t, attachTime+10*time.Second)
		_, _ = n.Attach(t.Context(), task(web())) // may report the timeout
		a, err := n.Attach(t.Context(), task(web()))
		if err != nil || len(a.Endpoints) != 1 {
			t.Fatalf("second attempt: %+v, %v", a, err)
		}
	})
}

func TestShutdownDoesNotWaitForTheEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := onSlowEngine(t, time.Hour)
		n.SetEngine(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if err := n.Run(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Fatalf("Run returned %v after %s", err, time.Since(start))
		}
	})
}
