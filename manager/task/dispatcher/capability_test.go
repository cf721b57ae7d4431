package dispatcher_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"shoal/core/assignment"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCapabilitiesFollowTheWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t, 3, &state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1"))
		defer l.close()
		check := func(when string, want []string) {
			t.Helper()
			settle(3 * dispatcher.Heartbeat)
			if got := l.store.View().Node("n1").Capabilities; !slices.Equal(got, want) {
				t.Errorf("%s: capabilities %v, want %v", when, got, want)
			}
		}
		w := l.start("n1", "new", nil)
		check("connected", assignment.Capabilities())
		w.stop()
		check("disconnected", assignment.Capabilities())

		downgraded := dispatcher.Opened{NodeID: "n1", Boot: "old", Capabilities: []string{"builds"}}
		if _, err := l.leading().d.Report(t.Context(), dispatcher.Batch{Opened: []dispatcher.Opened{downgraded}}); err != nil {
			t.Fatal(err)
		}
		check("downgraded", downgraded.Capabilities)
	})
}
