//go:build docker

package network

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestNodesGetOtherAddresses gives a worker and a manager other addresses while
// their tasks serve.
func TestNodesGetOtherAddresses(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.NewSite(t, 4)
	for _, h := range s.Hosts() {
		harness.Must(t, h.StartDaemon(t.Context(), "--metrics-addr", net.JoinHostPort("0.0.0.0", harness.MetricsPort), "--listen-addr", "eth0", "--advertise-addr", "eth0"))
	}
	via := s.Host(1)
	harness.Must(t, s.InitCluster(t.Context(), via))
	for i, h := range s.Hosts()[1:] {
		role := []string{"manager", "manager", "worker"}[i]
		harness.Shoal(t, h, "join", "--token", harness.Shoal(t, via, "join-token", "-q", role), net.JoinHostPort(via.Addr, lab.ClusterPort))
	}
	s.AwaitReady(t, via, 4)
	harness.Shoal(t, via, "network", "create", "front")
	harness.Shoal(t, via, "network", "create", "--opt", "encrypted", "vault")
	harness.Shoal(t, via, "service", "create", "--name", "web", "--mode", "global", "--network", "front", "--network", "vault", "--publish", "8080:8080",
		"--constraint", "node.hostname!=h1", "--constraint", "node.hostname!=h2", harness.Image)
	harness.Shoal(t, via, "service", "create", "--name", "client", "--mode", "global", "--network", "front", harness.Image, "sleep", "1000000")
	harness.Shoal(t, via, "service", "create", "--name", "spy", "--mode", "global", "--network", "vault", harness.Image, "sleep", "1000000")
	s.Converged(t, via, "web", 2)
	s.Converged(t, via, "client", 4)
	s.Converged(t, via, "spy", 4)
	awaitWhole(t, s, "at the beginning")
	before, err := s.Running(t, "web", s.Hosts()...)
	harness.Must(t, err)
	for i, h := range []*lab.Host{s.Host(4), s.Host(3)} {
		harness.Must(t, h.Renumber(t.Context(), 40+i))
		harness.WaitFor(t, h.Name+" to be known at "+h.Addr, func() (string, bool) {
			n, _, err := s.API[via].NodeInspectWithRaw(t.Context(), h.Name)
			manager := n.ManagerStatus == nil || n.ManagerStatus.Addr == net.JoinHostPort(h.Addr, lab.ClusterPort)
			return fmt.Sprintf("%+v %+v %v", n.Status, n.ManagerStatus, err), err == nil && n.Status.State == swarm.NodeStateReady && n.Status.Addr == h.Addr && manager
		})
		s.AwaitReady(t, via, 4)
		awaitWhole(t, s, "once "+h.Name+" has another address")
		for _, from := range s.Hosts() {
			harness.WaitFor(t, from.Name+" to reach web over the encrypted network", func() (string, bool) {
				out, err := s.Exec(t, from, "spy", "get", "http://web:8080/", "12")
				seen := map[string]bool{}
				for _, m := range harness.HelloFrom.FindAllStringSubmatch(out, -1) {
					seen[m[1]] = true
				}
				return fmt.Sprint(seen, err), err == nil && len(seen) == 2
			})
		}
	}
	after, err := s.Running(t, "web", s.Hosts()...)
	if err != nil || !slices.Equal(before, after) {
		t.Errorf("err %v, containers %v before and %v after", err, before, after)
	}
	// The manager at its new address is a full one: its vote counts.
	harness.Must(t, via.Daemon().Kill9())
	harness.WaitFor(t, "writes through h3", func() (string, bool) {
		_, err := s.Host(3).Shoal(t.Context(), "node", "update", "--label-add", "moved=yes", "h4")
		return fmt.Sprint(err), err == nil
	})
}
