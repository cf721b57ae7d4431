package query

import (
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/raftstore/state/statetest"
)

func TestJudgeIgnoresReplicasThatTheAutoscalerAdded(t *testing.T) {
	for name, c := range map[string]struct {
		policy    *autoscale.Policy
		converged bool
	}{
		"no policy":         {nil, false},
		"grown":             {&autoscale.Policy{Min: 1, Max: 9}, true},
		"below the minimum": {&autoscale.Policy{Min: 3, Max: 9}, false},
	} {
		s, deployed := statetest.Service("web", 2)
		s.Autoscale = c.policy
		s.SetReplicas(6)
		p, _ := judgedAfter(time.Minute, s, deployed, statetest.Task("a", "web", 1, "n1"), statetest.Task("b", "web", 2, "n1"))
		if p.Converged != c.converged {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
