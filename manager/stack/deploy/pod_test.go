package deploy

import (
	"testing"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestPodsWaitForOlderWorkers(t *testing.T) {
	for want, capabilities := range map[bool][]string{true: assignment.Capabilities(), false: nil} {
		node := statetest.Node("n1")
		node.Capabilities = capabilities
		given := stackspec.Spec{Services: []stackspec.Service{{Run: &runspec.Spec{Pod: true}}}}
		p := StackPlan{spec: given, base: statetest.View(&state.Cluster{FeatureLevel: state.Level}, node)}
		p.gatePods()
		if got := p.spec.Services[0].Run.Pod; got != want || (len(p.Out.Warnings) == 0) != want || !given.Services[0].Run.Pod {
			t.Errorf("Pod is %v, want %v; warnings %q", got, want, p.Out.Warnings)
		}
	}
}
