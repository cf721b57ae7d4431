//go:build docker

package integration

import "testing"

// TestSharedCluster runs scenarios one after another on one cluster: a manager
// (h1) and two workers. A scenario must remove what it creates. One that damages
// hosts or changes membership needs its own lab.
func TestSharedCluster(t *testing.T) {
	t.Parallel()
	s := formSite(t, 3, 1)
	for _, scenario := range []struct {
		name string
		run  func(*testing.T, *site)
	}{
		{"ComposeFiles", composeFiles},
		{"Stacks", stacks},
		{"Releases", releases},
		{"Manifests", manifests},
		{"Teams", teams},
		{"PrivateRegistry", privateRegistry}, // last: it leaves its registry and services running
	} {
		t.Run(scenario.name, func(t *testing.T) { scenario.run(t, s) })
	}
}
