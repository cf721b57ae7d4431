package allocator

import (
	"time"

	"shoal/raftstore/state"
)

// Preview returns what Run would give to tasks that are new now. Plans that are
// only told are made with it.
func Preview(v *state.View, now time.Time) []state.Change {
	w := worklist{waits: newWaits(), full: map[string]string{}}
	for t := range v.TasksNew() {
		w.items = append(w.items, item{state.KindTask, t.ID})
	}
	return plan(v, w, now, chunk).changes
}
