package scheduler

import (
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// One task waits for a node and gets it.
func BenchmarkGrowthOneTask(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		store := statetest.Grown(size)
		nodes := newNodeSet()
		nodes.sync(store.View(), time.Now())
		return func(i int) {
			waits := size.Task(i % size.Tasks)
			waits.NodeID, waits.Status = "", taskstate.Status{State: taskstate.Pending}
			store.Put(waits)
			nodes.sync(store.View(), time.Now())
			decisions := plan(nodes, time.Now())
			if len(decisions) != 1 || decisions[0].nodeID == "" {
				b.Fatalf("decided %+v", decisions)
			}
			store.Apply(commit(store.View(), decisions)...)
		}
	})
}

// All tasks of the cluster wait, and get their nodes.
func BenchmarkGrowthAllTasks(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		store := statetest.New()
		size.Each(maxChanges, func(objs []state.Object) {
			for _, o := range objs {
				if t, ok := o.(*state.Task); ok {
					t.NodeID, t.Status = "", taskstate.Status{State: taskstate.Pending}
				}
			}
			store.Put(objs...)
		})
		return func(int) {
			nodes := newNodeSet()
			nodes.sync(store.View(), time.Now())
			if decisions := plan(nodes, time.Now()); len(decisions) != size.Tasks {
				b.Fatalf("%d decisions", len(decisions))
			}
		}
	})
}
