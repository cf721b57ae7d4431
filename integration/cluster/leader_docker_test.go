//go:build docker

package cluster

import (
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

func restartWithSlowElections(t *testing.T, hosts ...*lab.Host) {
	t.Helper()
	for _, h := range hosts {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.Must(t, h.StartDaemon(t.Context(), "--election-timeout", "2s"))
	}
}

// TestDistantManagers follows the advice that managers give when they are too far apart to keep a leader.
func TestDistantManagers(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	for _, h := range s.Hosts() {
		stop, err := h.Delay(t.Context(), 300*time.Millisecond)
		harness.Must(t, err)
		defer stop()
	}
	harness.Must(t, s.Host(1).Daemon().Kill9()) // the first leader can last for minutes
	harness.StartDaemon(t, s.Host(1))
	harness.AwaitOutput(t, s.Host(2), "problems", "election-timeout: 2s")
	restartWithSlowElections(t, s.Hosts()...)
	s.AwaitReady(t, s.Host(2), 3)
	harness.AwaitOutput(t, s.Host(2), "problems", "No problems")
	s.CreateService(t, "web", "--replicas 3")
}

func TestPromotionOfADownNode(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 2, 1)
	harness.Must(t, s.Host(2).Daemon().Kill9())
	s.AwaitDown(t, s.Host(1), s.Host(2))
	harness.User{Host: s.Host(1), Dir: t.TempDir()}.Expect(t, "shoal node promote h2", 0, "becomes a manager only when it returns")
	harness.StartDaemon(t, s.Host(2))
	harness.AwaitOutput(t, s.Host(1), "node ls", "Reachable")
}

// TestLeaderThatLosesItsAddress keeps h1 from being replaced in an election, by slowing those of the others.
func TestLeaderThatLosesItsAddress(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	moved := s.Host(1)
	via := s.Host(2)
	restartWithSlowElections(t, via, s.Host(3))
	s.AwaitReady(t, via, 3)
	const managers = "node ls --format {{.Hostname}}={{.Status}},{{.ManagerStatus}}"
	harness.AwaitOutput(t, via, managers, "h1=Ready,Leader")

	harness.Must(t, moved.Renumber(t.Context(), 41))
	harness.WaitFor(t, "another leader, and ready nodes", func() (string, bool) {
		out, _ := harness.ExitCode(t, via, strings.Fields(managers)...)
		hasOtherLeader := strings.Contains(out, "h2=Ready,Leader") || strings.Contains(out, "h3=Ready,Leader")
		return out, hasOtherLeader && strings.Contains(out, "h2=Ready") && strings.Contains(out, "h3=Ready")
	})
	harness.Shoal(t, moved, "node", "update", "--advertise-addr", moved.Addr, "self")
	harness.AwaitOutput(t, via, managers, "h1=Ready,Reachable")
}
