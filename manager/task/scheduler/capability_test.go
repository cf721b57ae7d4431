package scheduler

import (
	"testing"

	"shoal/raftstore/state"
)

func TestANodeWithoutACapabilityIsRefused(t *testing.T) {
	n := &nodeInfo{node: &state.Node{Capabilities: []string{"Run.Old"}}}
	for required, want := range map[string]string{"Run.Old": "", "Run.New": "shoal version does not support Run.New"} {
		if got := refuseCapabilities(n, &demand{capabilities: []string{required}}, ""); got != want {
			t.Errorf("%s: got %q, want %q", required, got, want)
		}
	}
}
