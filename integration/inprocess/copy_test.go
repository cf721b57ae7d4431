package inprocess

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
)

// A manager and a copy of its disk, both running: two daemons that have one identity
// and one log could vote twice.
func TestACopyOfAManagerTakesNoPart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	manager, other := c.machines[0], c.machines[1]
	manager.init()
	id := manager.id()
	harness.Create(t, manager.api, harness.Spec("web", 2))
	c.converged(manager, "web", 2)
	for _, m := range c.machines {
		m.stop()
	}
	if err := os.RemoveAll(filepath.Join(other.dir, "state")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(other.dir, "state"), os.DirFS(filepath.Join(manager.dir, "state"))); err != nil {
		t.Fatal(err)
	}
	manager.start()
	c.awaitNodes(manager, 1, 0)
	other.start()
	harness.WaitFor(t, "the copy to say that it is one", func() (string, bool) {
		info, err := other.api.Info(t.Context())
		return fmt.Sprint(info.Swarm, err), err == nil && info.Swarm.LocalNodeState == swarm.LocalNodeStateError &&
			strings.Contains(info.Swarm.Error, "is a copy from node "+id) && strings.Contains(info.Swarm.Error, "shoal leave --force")
	})
	if err := other.api.SwarmLeave(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	other.join(manager, swarm.NodeRoleWorker)
	c.awaitNodes(manager, 1, 1)
	if other.id() == id || manager.id() != id {
		t.Errorf("the manager was %s and is %s, the copy joined as %s", id, manager.id(), other.id())
	}
	harness.Scale(t, manager.api, "web", 4)
	c.converged(manager, "web", 4)
}
