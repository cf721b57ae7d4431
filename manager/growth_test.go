package manager

import (
	"context"
	"errors"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/reaper"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// grower is a store in which a cluster grows.
type grower interface {
	View() *state.View
	Changed() <-chan struct{}
	Update(context.Context, func(*state.View) ([]state.Change, error)) error
}

// keepUp runs the loops between a service and its tasks' nodes until stop is called: of
// several managers, on the one that leads.
func keepUp(b *testing.B, store grower) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var g errgroup.Group
	if all, ok := store.(replicas); ok {
		for _, s := range all {
			run := loops(b, s)
			g.Go(func() error { return s.Lead(ctx, run) })
		}
	} else {
		run := loops(b, store)
		g.Go(func() error { return run(ctx) })
	}
	return func() {
		cancel()
		if err := g.Wait(); !errors.Is(err, context.Canceled) {
			b.Error(err)
		}
	}
}

func loops(b *testing.B, store grower) func(context.Context) error {
	o, err1 := orchestrator.New(orchestrator.Config{Store: store})
	a, err2 := allocator.New(allocator.Config{Store: store})
	s, err3 := scheduler.New(scheduler.Config{Store: store})
	r, err4 := reaper.New(reaper.Config{Store: store})
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		b.Fatal(err)
	}
	return func(ctx context.Context) error {
		g, ctx := errgroup.WithContext(ctx)
		for _, run := range []func(context.Context) error{o.Run, a.Run, s.Run, r.Run} {
			g.Go(func() error { return run(ctx) })
		}
		return g.Wait()
	}
}

// placed waits until a service has as many tasks with a node.
func placed(store grower, serviceID string, want int) {
	for {
		changed, n := store.Changed(), 0
		for t := range store.View().TasksOfService(serviceID) {
			if t.NodeID != "" {
				n++
			}
		}
		if n >= want {
			return
		}
		<-changed
	}
}

// One service gets one more task, among 50 services and among 5,000 of the same
// size: all loops run, and what the others cost counts.
func BenchmarkGrowthOneService(b *testing.B) {
	sizes := []statetest.Size{{Nodes: 1000, Services: 50, Tasks: 500}, {Nodes: 1000, Services: 5000, Tasks: 50_000}}
	statetest.Grow(b, sizes, func(b *testing.B, size statetest.Size) func(int) {
		store := statetest.Grown(size)
		b.Cleanup(keepUp(b, store))
		one := func(i int) {
			s := *store.View().Service(statetest.ID(state.KindService, i%size.Services))
			replicas := *s.Spec.Mode.Replicated.Replicas + 1
			replicated := *s.Spec.Mode.Replicated
			replicated.Replicas = &replicas
			s.Spec.Mode.Replicated = &replicated
			store.Put(&s)
			placed(store, s.ID, int(replicas)) //nolint:gosec // small
		}
		one(size.Services - 1) // by then the loops have had their first look at everything
		return one
	})
}

// Services are there and have no tasks yet: until each task has its addresses and its
// node.
func BenchmarkGrowthFromNothing(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		return func(int) { fromNothing(b, statetest.New(), size) }
	})
}

// The same through three managers, each with its log on the disk and its line to the
// others. Their lines are those of a real cluster but for TLS.
func BenchmarkGrowthFromNothingThroughRaft(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		return func(int) {
			all := replicated(b, 3)
			defer all.close(b)
			began := time.Now()
			fromNothing(b, all, size)
			b.ReportMetric(float64(size.Tasks)/time.Since(began).Seconds(), "tasks/s")
			b.ReportMetric(float64(all[0].Stats().LeaderChanges), "leader-changes")
		}
	})
}

func fromNothing(b *testing.B, store grower, size statetest.Size) {
	size.Each(1000, func(objs []state.Object) {
		if objs[0].Kind() == state.KindTask {
			return
		}
		update(b, store, puts(objs))
	})
	defer keepUp(b, store)()
	for i := range size.Services {
		placed(store, statetest.ID(state.KindService, i), size.Tasks/size.Services)
	}
}
