package dispatcher_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"shoal/api/assignment"
	"shoal/manager/dispatcher"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCapabilitiesFollowTheWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t, 3, &state.Cluster{FeatureLevel: 1}, statetest.Node("n1"))
		defer l.close()
		check := func(when string, want []string) {
			t.Helper()
			settle(3 * dispatcher.Heartbeat)
			if got := l.store.View().Node("n1").Capabilities; !slices.Equal(got, want) {
				t.Errorf("%s: capabilities %v, want %v", when, got, want)
			}
		}
		w := l.start("n1", "new", nil)
		check("before finalize", nil)
		l.store.Put(&state.Cluster{FeatureLevel: state.LevelCapabilities})
		check("after finalize", assignment.Capabilities())
		if n := w.opens.Load(); n != 1 {
			t.Errorf("the worker opened %d sessions", n)
		}
		w.stop()
		check("disconnected", assignment.Capabilities())
		_, err := l.leading().d.Report(t.Context(), dispatcher.Batch{
			Opened:       []dispatcher.Opened{{NodeID: "n1", Boot: "old"}},
			Capabilities: []dispatcher.Capabilities{{NodeID: "n1", Boot: "new", Names: assignment.Capabilities()}},
		})
		if err != nil {
			t.Fatal(err)
		}
		check("downgraded, with a late report", nil)
	})
}
