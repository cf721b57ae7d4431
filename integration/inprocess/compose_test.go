package inprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/integration/harness"
)

// Stacks as people write them are taken in by a cluster, differ in nothing when
// they are deployed again, and can be had back as compose files.
func TestComposeFilesAreTakenIn(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../testdata/compose/*.yaml")
	if err != nil || len(files) < 30 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	c := newCluster(t, 1)
	m := c.machines[0]
	m.init()
	nodes, err := m.api.NodeList(t.Context(), swarm.NodeListOptions{})
	if err != nil || len(nodes) != 1 {
		t.Fatal(nodes, err)
	}
	harness.SetAvailability(t, m.api, nodes[0].ID, swarm.NodeAvailabilityDrain) // it is about specs, not containers
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		t.Run(name, func(t *testing.T) {
			p, err := compose.Load(t.Context(), compose.Options{Files: []string{file}, Stack: name})
			if err != nil {
				t.Fatal(err)
			}
			d := stackspec.Deploy{Spec: p.Spec}
			if code, text := m.call("POST", "/shoal/v1/stacks/"+name, d, nil); code != 200 {
				t.Fatalf("%d %s", code, text)
			}
			d.Plan = true
			var again stackspec.Plan
			if code, text := m.call("POST", "/shoal/v1/stacks/"+name, d, &again); code != 200 || again.Changed {
				t.Errorf("again: %d %s", code, text)
			}
			var revisions []stackspec.Revision
			if code, text := m.call("GET", "/shoal/v1/stacks/"+name+"/revisions", nil, &revisions); code != 200 || len(revisions) != 1 {
				t.Fatalf("%d %s", code, text)
			}
			var written strings.Builder
			lost, err := compose.Write(t.Context(), &written, name, revisions[0].Spec)
			if err != nil || len(lost) > 0 {
				t.Errorf("written, it has lost %q: %v", lost, err)
			}
			if value, err := os.ReadFile("../testdata/compose/password.txt"); err != nil || strings.Contains(written.String(), strings.TrimSpace(string(value))) {
				t.Errorf("the file has the value of a secret: %v", err)
			}
		})
	}
}
