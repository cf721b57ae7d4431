package inprocess

import (
	"fmt"
	"testing"

	"shoal/integration/harness"
)

// restartUntilForwarding returns as soon as the restarted follower forwards requests to the leader.
// That is before it has applied its own log, from which it serves logs and finds containers and tokens.
func (m *machine) restartUntilForwarding() {
	m.t.Helper()
	m.stop()
	m.start()
	harness.WaitFor(m.t, "a response from the leader", func() (string, bool) {
		out, code := m.shoal("service", "ls")
		return out, code == 0
	})
}

func TestRestartedFollowerFindsTheLogsOfAService(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	follower := c.machines[1]
	harness.Create(t, c.machines[0].api, harness.Spec("web", 0))
	for range 3 {
		follower.restartUntilForwarding()
		follower.admin(t).must("logs --grep a web")
	}
}

func TestRestartedFollowerFindsATaskOfAnotherNode(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	leader, follower := c.machines[0], c.machines[1]
	harness.Create(t, leader.api, harness.Spec("web", 3))
	task, host := c.elsewhere(follower, leader.runningTasks("web", 3))
	for range 3 {
		follower.restartUntilForwarding()
		follower.execElsewhere(fmt.Sprintf("web.%d", task.Slot), host)
	}
}

func TestRestartedFollowerAcceptsAToken(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	follower := c.machines[1]
	deployer := follower.deployer(t, "ci", "")
	for range 3 {
		follower.restartUntilForwarding()
		deployer.must("service ls")
	}
}
