package dispatcher

import (
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api/autoscale"
	"shoal/raftstore/state/statetest"
)

func TestPolicyReachesTheDataPlane(t *testing.T) {
	for _, c := range []struct {
		policy, check        string
		metered, wake, await bool
	}{
		{"cpu=50%,max=2", "CMD", false, false, false},
		{"cpu=50%,max=2", "NONE", false, false, true},
		{"connections=5,max=2", "CMD", true, false, false},
		{"min=0", "CMD", true, true, false},
		{"min=0,mode=advise", "NONE", true, false, false},
		{"min=0,mode=off", "NONE", false, false, false},
		{"invalid", "NONE", false, false, false},
	} {
		s, _ := statetest.Service("web", 1)
		s.Spec.Labels[autoscale.Label] = c.policy
		s.Spec.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{Test: []string{c.check}}
		if got, _, _ := serviceOf(s); got.Metered != c.metered || got.Wake != c.wake || got.AwaitListener != c.await {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
