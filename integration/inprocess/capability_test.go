package inprocess

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/raftstore/state"
)

func TestTasksAvoidWorkersWithoutTheCapability(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	leader, old := c.machines[0], c.machines[1]
	leader.restart(1)
	leader.init()
	old.restart(1)
	old.join(leader, swarm.NodeRoleWorker)
	leader.typed("", "network", "create", "--driver=overlay", "net")
	createWithDNS := func(name, flag string) {
		leader.typed("", "service", "create", "-d", "--no-resolve-image", "--network=net", "--dns=192.0.2.53", "--name", name, flag, harness.Image)
	}
	createWithDNS("existing", "--constraint=node.hostname==h2")
	leader.typed("", "service", "create", "-d", "--no-resolve-image", "--network=net", "--constraint=node.hostname==h2", "--name=later", harness.Image)
	leader.restart(state.Level)
	c.awaitNodes(leader, 1, 1)
	leader.typed("", "cluster", "finalize")

	harness.Scale(t, leader.api, "existing", 2)
	c.converged(leader, "existing", 2)
	createWithDNS("replicated", "--replicas=4")
	if n := harness.PerNode(c.converged(leader, "replicated", 4))[old.id()]; n != 0 {
		t.Errorf("%d tasks run on the old worker", n)
	}
	createWithDNS("global", "--mode=global")
	leader.typed("", "service", "update", "-d", "--dns-add=192.0.2.53", "later")
	for _, name := range []string{"global", "later"} {
		harness.WaitFor(t, "why to suggest an upgrade for "+name, func() (string, bool) {
			out, _ := leader.shoal("why", name)
			return out, strings.Contains(out, "node h2 runs a shoal version that does not support custom-dns") && strings.Contains(out, "upgrade shoal on node h2")
		})
	}
	if out, _ := leader.shoal("node", "promote", "h2"); !strings.Contains(out, fmt.Sprint("the cluster uses feature level ", state.Level)) {
		t.Errorf("promoting the old worker: %s", out)
	}
	old.restart(state.Level)
	c.converged(leader, "global", 2)
}
