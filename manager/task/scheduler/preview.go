package scheduler

import (
	"time"

	"shoal/raftstore/state"
)

// Preview returns what Run would decide on the tasks that are pending now. Plans
// that are only told are made with it.
func Preview(v *state.View, now time.Time) []state.Change {
	nodes := newNodeSet()
	nodes.sync(v, now)
	return commit(v, plan(nodes, now))
}
