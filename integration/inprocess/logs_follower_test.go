package inprocess

import (
	"testing"

	"shoal/integration/harness"
)

// A restarted follower forwards requests to the leader before it has applied its own log, from which it serves logs.
func TestRestartedFollowerFindsTheLogsOfAService(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	follower := c.machines[1]
	harness.Create(t, c.machines[0].api, harness.Spec("web", 0))
	for range 3 {
		follower.stop()
		follower.start()
		harness.WaitFor(t, "a response from the leader", func() (string, bool) {
			out, code := follower.shoal("service", "ls")
			return out, code == 0
		})
		if out, code := follower.shoal("logs", "--grep", "a", "web"); code != 0 {
			t.Fatalf("exit code %d: %s", code, out)
		}
	}
}
