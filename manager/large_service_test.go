package manager

import (
	"fmt"
	"testing"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// One service has many times the tasks that may wait at once: until each has its node.
func BenchmarkOneLargeService(b *testing.B) {
	sizes := []statetest.Size{{Nodes: 1000, Services: 1, Tasks: 100_000}}
	statetest.Grow(b, sizes, func(b *testing.B, size statetest.Size) func(int) {
		return func(int) {
			store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
			for i := range size.Nodes {
				store.Put(statetest.Node(fmt.Sprint("n", i)))
			}
			defer keepUp(b, store)()
			store.Put(statetest.Service("web", uint64(size.Tasks))) //nolint:gosec // a constant
			placed(store, "web", size.Tasks)
		}
	})
}
