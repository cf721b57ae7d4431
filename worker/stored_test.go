package worker

import (
	"testing"

	"shoal/integration/stored"
	"shoal/node/statedir"
)

func TestAssignmentsOfReleasesLoad(t *testing.T) {
	stored.Each(t, 1, func(t *testing.T, f stored.Fixture) {
		for name, node := range f.Nodes {
			dir := statedir.Dir(f.Path(name))
			key, _, err := statedir.LoadDataKey(dir.DataKey(), nil)
			if err != nil {
				t.Fatal(err)
			}
			v, err := openVault(dir.WorkerDir(), key, f.ClusterID, node.ID)
			if err != nil {
				t.Fatal(err)
			}
			m, err := v.load()
			if err != nil || len(m.Tasks) == 0 {
				t.Fatalf("the %s has %d tasks: %v", name, len(m.Tasks), err)
			}
			for _, difference := range stored.Missing(t, m, f.Read(t, "expected/"+name+"-assignments.json")) {
				t.Errorf("the %s: %s", name, difference)
			}
		}
	})
}
