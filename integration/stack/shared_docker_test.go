//go:build docker

package stack

import (
	"testing"

	"shoal/integration/harness"
)

// TestSharedCluster runs scenarios one after another on one cluster: a manager
// (h1) and two workers. A scenario must remove what it creates. One that damages
// hosts or changes membership needs its own lab.
func TestSharedCluster(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	for _, scenario := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"ComposeFiles", composeFiles},
		{"Stacks", stacks},
		{"Teams", teams},
	} {
		t.Run(scenario.name, func(t *testing.T) { scenario.run(t, s) })
	}
}
