package allocator

import (
	"testing"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// fresh is a task of a grown cluster as the orchestrator makes it.
func fresh(size statetest.Size, i int) *state.Task {
	t := size.Task(i)
	t.NodeID, t.Networks, t.Status = "", nil, taskstate.Status{State: taskstate.New}
	return t
}

func work(b *testing.B, store *statetest.Store, t *term) {
	a, err := New(Config{Store: store})
	if err != nil {
		b.Fatal(err)
	}
	t.note(store.View())
	if err := a.work(b.Context(), t); err != nil {
		b.Fatal(err)
	}
}

// One task gets its address, among tasks that have theirs.
func BenchmarkGrowthOneTask(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		store, t := statetest.Grown(size), newTerm()
		work(b, store, t) // by then it has had its first look at everything
		return func(i int) {
			task := fresh(size, i%size.Tasks)
			store.Put(task)
			work(b, store, t)
			if len(store.View().Task(task.ID).Networks) != 1 {
				b.Fatalf("task %s has no address", task.ID)
			}
		}
	})
}

// All tasks get their addresses, written to the state.
func BenchmarkGrowthAllTasks(b *testing.B) {
	statetest.Grow(b, statetest.Sizes(), func(b *testing.B, size statetest.Size) func(int) {
		store := statetest.New()
		i := 0
		size.Each(1000, func(objs []state.Object) {
			for at, o := range objs {
				if o.Kind() == state.KindTask {
					objs[at] = fresh(size, i)
					i++
				}
			}
			store.Put(objs...)
		})
		return func(int) {
			work(b, store, newTerm())
			for task := range store.View().TasksNew() {
				b.Fatalf("task %s is left", task.ID)
			}
		}
	})
}
