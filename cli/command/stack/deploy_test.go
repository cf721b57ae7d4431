package stack

import (
	"testing"

	"shoal/api/stackspec"
)

func TestUnchangedDeployWaitsOnlyForScaling(t *testing.T) {
	starting, failed, converged := stackspec.Progress{}, stackspec.Progress{Failed: true}, stackspec.Progress{Converged: true}
	for name, c := range map[string]struct {
		phase    stackspec.Phase
		services []stackspec.Progress
		wait     bool
	}{
		"a task is starting":    {stackspec.Deployed, []stackspec.Progress{converged, starting}, true},
		"all have converged":    {stackspec.Deployed, []stackspec.Progress{converged}, false},
		"another one failed":    {stackspec.Deployed, []stackspec.Progress{failed, starting}, false},
		"the deploy had failed": {stackspec.Failed, []stackspec.Progress{starting}, false},
	} {
		if got := scaling(stackspec.Stack{Phase: c.phase, Services: c.services}); got != c.wait {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
