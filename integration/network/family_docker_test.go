//go:build docker

package network

import (
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestAddressFamilies adds a dual-stack host and a distant IPv4 host to an IPv6 cluster.
func TestAddressFamilies(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	site := harness.NewSite(t, 4, lab.HostConfig{NoAddressFlags: true})
	s := natSite{Site: site, cloud: site.Host(1)}
	manager, onlyV6, dual, onlyV4 := s.Host(1), s.Host(2), s.Host(3), s.Host(4)
	harness.OnHost(t, onlyV6, "ip -4 addr flush dev eth0")
	harness.OnHost(t, onlyV4, "ip -6 addr flush dev eth0")
	for _, h := range s.Hosts() {
		harness.StartDaemon(t, h)
	}
	harness.Must(t, s.InitCluster(t.Context(), manager, "--advertise-addr", manager.Addr6))
	harness.Shoal(t, onlyV6, "join", "--token", harness.Shoal(t, manager, "join-token", "-q", "worker"), "["+manager.Addr6+"]:2377")
	s.mustJoin(t, dual) // through the manager's IPv4 address
	harness.Contains(t, harness.Shoal(t, manager, "node", "inspect", "-f", "{{.Status.Addr}}", dual.Name), dual.Addr6)
	s.wantRefusal(t, onlyV4, "worker", "IPv6", "shoal update --encrypt all")
	s.deployEverywhere(t)
	s.reachAll(t, manager, onlyV6, dual)

	harness.Shoal(t, manager, "update", "--encrypt", "all")
	stopDelay, err := onlyV4.Delay(t.Context(), 600*time.Millisecond)
	harness.Must(t, err)
	s.mustJoin(t, onlyV4)
	s.Converged(t, manager, "g_web", 4)
	harness.HostNamespace(onlyV4).Reaches(t, "127.0.0.1:8080", "w-"+onlyV6.Name)
	stopDelay()
	if readable := s.reachAll(t, s.Hosts()...); readable > 0 {
		t.Errorf("%d packets between the hosts show the requests", readable)
	}
	if relayed := harness.Metric(t, onlyV4, "shoal_overlay_relayed_peers"); relayed != 1 {
		t.Errorf("%s uses a relay for %v peers, want only the one without IPv4", onlyV4.Name, relayed)
	}

	// The address that the manager has chosen outlasts a restart.
	harness.Must(t, dual.Restart(t.Context()))
	s.AwaitReady(t, manager, 4)
	s.Converged(t, manager, "g_web", 4)
	harness.Contains(t, harness.Shoal(t, manager, "node", "inspect", "-f", "{{.Status.Addr}}", dual.Name), dual.Addr6)
	t.Log(harness.Shoal(t, manager, "doctor"))
}
