//go:build docker

package network

import (
	"fmt"
	"net"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// The hosts drop VXLAN and WireGuard on their advertised addresses, so containers
// can reach each other only over the second interface.
func TestDataPathAddr(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.NewSite(t, 2)
	first, second := s.Host(1), s.Host(2)
	for i, h := range s.Hosts() {
		_, err := h.Run(t.Context(), "sh", "-ec", fmt.Sprintf(`
			ip link add data0 type vxlan id 9 dstport 9999 dev eth0 remote %s
			ip addr add 203.0.113.%d/24 dev data0
			ip link set data0 up
			for port in 4789 7947; do iptables -t raw -A PREROUTING -i eth0 -p udp --dport $port -j DROP; done`, s.Host(2-i).Addr, i+1))
		harness.Must(t, err)
		harness.Must(t, h.StartDaemon(t.Context()))
	}
	harness.Must(t, s.InitCluster(t.Context(), first, "--advertise-addr", first.Addr, "--data-path-addr", "203.0.113.1"))
	harness.Docker(t, second, "swarm", "join", "--token", harness.Shoal(t, first, "join-token", "-q", "worker"),
		"--advertise-addr", second.Addr, "--data-path-addr", "data0", net.JoinHostPort(first.Addr, lab.ClusterPort))
	harness.Docker(t, first, "network", "create", "-d", "overlay", "plain")
	harness.Docker(t, first, "network", "create", "-d", "overlay", "--opt", "encrypted", "encrypted")
	for name, flags := range map[string][]string{
		"client":    {"--constraint=node.role==manager", "--network=plain", "--network=encrypted"},
		"plain":     {"--constraint=node.role==worker", "--network=plain", "--publish=8080:8080"},
		"encrypted": {"--constraint=node.role==worker", "--network=encrypted"},
	} {
		harness.Docker(t, first, append(append([]string{"service", "create", "-d", "--no-resolve-image", "--name", name}, flags...), harness.Image)...)
		s.Converged(t, first, name, 1)
	}
	awaitDataPath(t, s, "after joining")

	for _, h := range s.Hosts() {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.Must(t, h.StartDaemon(t.Context()))
	}
	s.AwaitReady(t, first, 2)
	awaitDataPath(t, s, "after a restart")

	_, err := second.Run(t.Context(), "sh", "-ec", "ip addr del 203.0.113.2/24 dev data0; ip addr add 203.0.113.3/24 dev data0")
	harness.Must(t, err)
	awaitDataPath(t, s, "after the interface's address changed")
}

func awaitDataPath(t *testing.T, s *harness.Site, when string) {
	t.Helper()
	for _, service := range []string{"plain", "encrypted"} {
		harness.WaitFor(t, "the "+service+" network "+when, func() (string, bool) {
			out, err := s.Exec(t, s.Host(1), "client", "get", "http://"+net.JoinHostPort(service, "8080"))
			return fmt.Sprint(out, err), err == nil
		})
	}
	for _, h := range s.Hosts() { // from the second host, the mesh leads back to the client's own node
		harness.WaitFor(t, "the published port from "+h.Name+" "+when, func() (string, bool) {
			out, err := h.Run(t.Context(), "curl", "-fsS", "-m", "2", "http://"+net.JoinHostPort(s.Host(1).Addr, "8080"))
			return fmt.Sprint(out, err), err == nil
		})
	}
}
