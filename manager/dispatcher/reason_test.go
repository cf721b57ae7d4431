package dispatcher

import (
	"encoding/json"
	"strings"
	"testing"

	"shoal/internal/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestReasonsInAMixedCluster(t *testing.T) {
	older := taskstate.Status{
		State: taskstate.Running, Message: "stopping the remaining containers", Err: "task: non-zero exit (137): out of memory",
	}
	newer := older
	newer.Reason, newer.Stopping = taskstate.ReasonOOM, true
	for name, c := range map[string]struct {
		level  int
		status taskstate.Status
		stored bool
	}{
		"older managers": {2, newer, false},
		"older worker":   {3, older, false},
		"finalized":      {3, newer, true},
	} {
		store := statetest.New(&state.Cluster{FeatureLevel: c.level}, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1"))
		changes := planStatuses(store.View(), []Status{{NodeID: "n1", TaskID: "t1", Status: c.status}})
		if len(changes) != 1 || changes[0].Needs() > c.level {
			t.Fatalf("%s: changes %+v", name, changes)
		}
		store.Apply(changes...)
		status := store.View().Task("t1").Status
		text, _ := json.Marshal(status)
		for _, key := range []string{`"reason"`, `"stopping"`} {
			if strings.Contains(string(text), key) != c.stored {
				t.Errorf("%s: stored %s", name, text)
			}
		}
		if got := status.Classified(); got.Reason != taskstate.ReasonOOM || !got.Stopping {
			t.Errorf("%s: read as %+v", name, got)
		}
	}
}
