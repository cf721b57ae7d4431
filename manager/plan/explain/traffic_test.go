package explain

import (
	"slices"
	"testing"
	"time"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyNamesTheNodesThatLocalTrafficExcludes(t *testing.T) {
	for policy, isNamed := range map[api.TrafficPolicy]bool{api.TrafficLocal: true, api.TrafficPreferNode: false} {
		web, revision := statetest.Service("web", 1)
		web.Traffic = policy
		task := statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status.State = taskstate.Running })
		v := statetest.View(web, revision, statetest.Node("n1"), statetest.Node("n2"), task)
		why, err := Explainer{}.Why(t.Context(), v, "web", time.Now())
		line := "x-traffic: local refuses connections on nodes without a ready task: " + query.NodeName(v, "n2")
		if err != nil || slices.Contains(why.Evidence, line) != isNamed {
			t.Errorf("%s: evidence %q, error %v", policy, why.Evidence, err)
		}
	}
}
