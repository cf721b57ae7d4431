package scheduler

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/assignment"
	"shoal/raftstore/state"
)

// An earlier worker would mount the engine's socket with full access.
func TestOnlyAReadOnlySocketRequiresACapableWorker(t *testing.T) {
	for access, want := range map[string][]string{"": nil, "engine": nil, "read-only": {"read-only-socket"}} {
		var r state.Revision
		r.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Labels: map[string]string{assignment.SocketLabel: access}}
		if got := requiredCapabilities(nil, &r); !slices.Equal(got, want) {
			t.Errorf("%q requires %v, want %v", access, got, want)
		}
	}
}
