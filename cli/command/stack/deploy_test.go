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

func TestRemovalStateDecidesWhatIsBlocked(t *testing.T) {
	for name, c := range map[string]struct {
		stack stackspec.Stack
		want  bool
	}{
		"blocked":               {stackspec.Stack{Removal: stackspec.RemovalBlocked}, true},
		"another message":       {stackspec.Stack{Removal: stackspec.RemovalProgressing, Message: "stopping tasks"}, false},
		"blocked, by 1.2.0":     {stackspec.Stack{Message: "network a is still used"}, true},
		"progressing, by 1.2.0": {stackspec.Stack{}, false},
	} {
		if got := isBlocked(c.stack); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
