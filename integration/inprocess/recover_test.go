package inprocess

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/worker/engine"
)

// Two of three managers are gone. The last one goes on alone when it is told
// to; the others' containers run on. When the lost ones come back after all, both
// at once, they could go on with the old cluster: they become workers instead.
func TestOneManagerRecoversTheCluster(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 2)
	last := c.machines[1]
	id := harness.Create(t, last.api, harness.Spec("web", 10))
	c.converged(last, "web", 10)
	if _, err := last.api.SwarmInit(t.Context(), swarm.InitRequest{ForceNewCluster: true}); err == nil || !strings.Contains(err.Error(), "has a leader") {
		t.Errorf("recovery of a healthy cluster: %v", err)
	}
	c.machines[0].stop()
	c.machines[2].stop()
	alive := []*machine{last, c.machines[3], c.machines[4]}
	before := map[*machine][]engine.Container{}
	for _, m := range alive {
		before[m] = m.running()
	}
	last.saysThatMostAreGone()
	if out := last.follow("Recover from quorum loss", ""); !strings.Contains(out, last.id()) {
		t.Errorf("recovered: %s", out)
	}
	if s, _, err := last.api.ServiceInspectWithRaw(t.Context(), "web", swarm.ServiceInspectOptions{}); err != nil || s.ID != id {
		t.Errorf("the service was %s and is %s, err %v", id, s.ID, err)
	}
	c.awaitReady(last, 3)
	for _, m := range alive {
		m.stillRuns(before[m])
	}
	harness.Scale(t, last.api, "web", 12)
	c.awaitRunning(last, "web", 12)
	lost := []*machine{c.machines[0], c.machines[2]}
	for _, m := range lost {
		m.start()
	}
	c.awaitReady(last, 5)
	for _, m := range lost {
		harness.WaitFor(t, m.name+" to be a worker", func() (string, bool) {
			info, err := m.api.Info(t.Context())
			return fmt.Sprint(info.Swarm.ControlAvailable, info.Swarm.Error, err), err == nil && !info.Swarm.ControlAvailable && info.Swarm.Error == ""
		})
	}
	c.awaitReady(last, 5)
	c.converged(last, "web", 12)
}

// saysThatMostAreGone: a manager tells what is wrong when nobody leads, and what to do.
func (m *machine) saysThatMostAreGone() {
	m.t.Helper()
	harness.WaitFor(m.t, m.name+" to miss the others", func() (string, bool) {
		out, code := m.shoal("status")
		return out, code == 1 && strings.Contains(out, "no leader: changes are rejected") && strings.Contains(out, "managers: restart the unreachable managers") &&
			strings.Contains(out, "1 of 3 reachable, quorum requires 2") && strings.Contains(out, "leader: start the unreachable managers")
	})
	if figures := string(m.metrics()); !strings.Contains(figures, "\nshoal_raftstore_has_leader 0\n") || !strings.Contains(figures, "\nshoal_manager_quorum_margin -1\n") {
		m.t.Error("the metrics do not say that there is no leader and no quorum")
	}
}

// awaitReady waits until via, the only manager, sees that many nodes ready.
func (c *cluster) awaitReady(via *machine, want int) {
	c.t.Helper()
	harness.WaitFor(c.t, fmt.Sprintf("%d nodes to be ready", want), func() (string, bool) {
		nodes, err := via.api.NodeList(c.t.Context(), swarm.NodeListOptions{})
		var saw []string
		managers, ready := 0, 0
		for _, n := range nodes {
			saw = append(saw, harness.DescribeNode(n))
			if n.ManagerStatus != nil {
				managers++
			}
			if n.Status.State == swarm.NodeStateReady {
				ready++
			}
		}
		return fmt.Sprint(err, saw), err == nil && managers == 1 && ready == want
	})
}

// awaitRunning waits until n tasks of a service run, whatever is on machines
// that are away.
func (c *cluster) awaitRunning(via *machine, service string, n int) {
	c.t.Helper()
	harness.WaitFor(c.t, fmt.Sprintf("%d tasks of %s", n, service), func() (string, bool) {
		tasks, err := harness.TasksOf(c.t, via.api, service)
		running := 0
		for _, task := range tasks {
			if task.Status.State == swarm.TaskStateRunning && task.DesiredState == swarm.TaskStateRunning {
				running++
			}
		}
		return fmt.Sprint(running, err), err == nil && running == n
	})
}
