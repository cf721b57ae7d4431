package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
)

// Managers whose files are damaged come back by themselves: the others give them
// the state. Afterwards each has all of it, and its vote.
func TestDamagedManagersAreRefilled(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	create(t, c.machines[0].api, spec("before", 3))
	c.converged(c.machines[0], "before", 3)
	for i, damage := range []func(raft string) error{
		func(raft string) error { return os.Truncate(filepath.Join(raft, "raft.db"), 20_000) },
		os.RemoveAll,
	} {
		m, other := c.machines[i], c.machines[2]
		running, id := len(m.engine.Containers()), m.id()
		given := func() int { return strings.Count(c.logs(), `msg="Raft membership changed" step=promote node=`+id) }
		votes := given()
		m.stop()
		if err := damage(filepath.Join(m.dir, "state", "raft")); err != nil {
			t.Fatal(err)
		}
		m.start()
		waitFor(t, m.name+" to be given a vote again", func() (string, bool) { return m.log(1000), given() > votes })
		c.awaitNodes(other, 3, 0)
		if n := len(m.engine.Containers()); n != running {
			t.Errorf("%s has %d containers, it had %d", m.name, n, running)
		}
	}
	// Without the third, each of the two is needed.
	c.machines[2].stop()
	waitFor(t, "the two to go on", func() (string, bool) {
		_, err := c.machines[0].api.ServiceCreate(t.Context(), spec("after", 1), swarm.ServiceCreateOptions{})
		return fmt.Sprint(err), err == nil || errdefs.IsAlreadyExists(err)
	})
	services, err := c.machines[1].api.ServiceList(t.Context(), swarm.ServiceListOptions{})
	if err != nil || len(services) != 2 {
		t.Errorf("%d services, %v", len(services), err)
	}
}

// logs is what all machines have logged.
func (c *cluster) logs() string {
	var all strings.Builder
	for _, m := range c.machines {
		all.WriteString(m.log(1 << 30))
	}
	return all.String()
}
