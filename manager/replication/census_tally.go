package replication

import (
	"sync"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// tally counts tasks by what has changed since it was last asked. To look at all of
// them at each scrape would cost a manager of 1,000,000 tasks a tenth of a second.
type tally struct {
	mu               sync.Mutex
	index            uint64 // up to which it has counted
	desired, running int
}

// count returns how many tasks are to run, and how many of them do.
func (t *tally) count(v *state.View) (desired, running int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if events, ok := v.Since(t.index); ok {
		for _, e := range events {
			t.add(e.Old, -1)
			t.add(e.New, 1)
		}
	} else {
		t.desired, t.running = 0, 0
		for task := range v.Tasks() {
			t.add(task, 1)
		}
	}
	t.index = v.Index()
	stranded, unneeded := countStranded(v)
	return t.desired - unneeded, t.running - stranded
}

// countStranded returns how many of the counted tasks were running on nodes that are down,
// and how many tasks there belong to global services.
func countStranded(v *state.View) (running, global int) {
	for n := range v.Nodes() {
		if !v.NodeGone(n.ID) {
			continue
		}
		for t := range v.TasksOfNode(n.ID) {
			if t.Desired != taskstate.Running {
				continue
			}
			if t.Status.State == taskstate.Running {
				running++
			}
			if t.Slot == 0 {
				global++
			}
		}
	}
	return running, global
}

func (t *tally) add(o state.Object, n int) {
	task, ok := o.(*state.Task)
	if !ok || task.Desired != taskstate.Running {
		return
	}
	t.desired += n
	if task.Status.State == taskstate.Running {
		t.running += n
	}
}

// oldestWait is how long the oldest task that is to run has waited for an address or a
// node.
func oldestWait(v *state.View, now time.Time) (waits time.Duration) {
	for _, tasks := range []func(func(*state.Task) bool){v.TasksNew(), v.TasksPending()} {
		for t := range tasks {
			if t.Desired == taskstate.Running || t.Desired == taskstate.Ready && v.ReplacesStranded(t) {
				waits = max(waits, age(t.CreatedAt, now))
			}
		}
	}
	return waits
}
