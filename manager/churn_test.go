package manager

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// Services come and go for ever, through the real loops and a store with its log on the
// disk. The store remembers the newest changes, up to a number at which it forgets half
// of them: so the most that is in memory after one of the first cycles is compared with
// the most after one of the last.
func BenchmarkChurn(b *testing.B) {
	const some, tasks = 10, 5000
	store := replicated(b, 1)
	defer store.close(b)
	size := statetest.Size{Nodes: 1000}
	size.Each(1000, func(objs []state.Object) { update(b, store, puts(objs)) })
	defer keepUp(b, store)()
	cycle := 0
	turn := func() {
		service, revision := statetest.Service(fmt.Sprint("churn", cycle), tasks)
		update(b, store, puts([]state.Object{service, revision}))
		placed(store, service.ID, tasks)
		update(b, store, func(*state.View) []state.Change { return []state.Change{state.Delete(state.KindService, service.ID)} })
		stopped(b, store)
		cycle++
	}
	var most []float64
	for b.Loop() {
		most = append(most, 0)
		for range some {
			turn()
			most[len(most)-1] = max(most[len(most)-1], live())
		}
	}
	b.ReportMetric(most[0], "MiB-first")
	b.ReportMetric(most[len(most)-1], "MiB-last")
	b.ReportMetric(float64(cycle), "cycles")
}

func puts(objs []state.Object) func(*state.View) []state.Change {
	return func(*state.View) (changes []state.Change) {
		for _, o := range objs {
			changes = append(changes, state.Put(o))
		}
		return changes
	}
}

func update(b *testing.B, store grower, plan func(*state.View) []state.Change) {
	err := store.Update(context.Background(), func(v *state.View) ([]state.Change, error) { return plan(v), nil })
	if err != nil {
		b.Fatal(err)
	}
}

// stopped says of every task that it has stopped, as its worker would, until all are
// forgotten.
func stopped(b *testing.B, store grower) {
	for {
		changed, left := store.Changed(), false
		for range store.View().Tasks() {
			left = true
			break
		}
		if !left {
			return
		}
		update(b, store, func(v *state.View) (changes []state.Change) {
			for t := range v.Tasks() {
				if t.Desired >= taskstate.Shutdown && !t.Status.State.Terminal() && len(changes) < 2000 {
					next := *t
					next.Status.State = taskstate.Shutdown
					changes = append(changes, state.Put(&next))
				}
			}
			return changes
		})
		<-changed
	}
}

// live is what is in use once all that is not has been freed, in MiB.
func live() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}
