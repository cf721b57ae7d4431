//go:build docker

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

// TestNetworksOfTheReleaseAreUpgraded replaces the daemons under containers that
// are on the shared gateway network of feature level 1.
func TestNetworksOfTheReleaseAreUpgraded(t *testing.T) {
	tiertest.FullOnly(t)
	current := harness.ShoalBin(t)
	installed := filepath.Join(t.TempDir(), "shoal")
	harness.Must(t, os.Symlink(releasedProgram(t, level1Release), installed))
	t.Setenv("SHOAL_BIN", installed)
	s := harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "newest"})
	h1, h2, h3 := s.Host(1), s.Host(2), s.Host(3)
	serves := func(service, network string, port int) {
		t.Helper()
		s.Converged(t, h1, service, 3)
		for _, via := range s.Hosts() {
			for _, h := range s.Hosts() {
				harness.Namespace("/proc/thread-self/ns/net").Reaches(t, harness.At(via.Addr, port), h.Name+" version 1 to "+s.GatewayAddr())
				s.TaskNamespace(t, via, service).Reaches(t, harness.At(s.VIP(t, service, network), 8080), "hello from "+h.Name)
			}
			s.TaskNamespace(t, via, service).Resolves(t, service, s.VIP(t, service, network))
		}
	}
	deploy := func(service, network string, port int) {
		harness.Shoal(t, h1, "network", "create", "--attachable", network)
		s.CreateService(t, service, fmt.Sprintf("--mode global --hostname {{.Node.Hostname}} --network %s -p %d:8080", network, port))
		s.Converged(t, h1, service, 3)
	}
	deploy("old", "front", 8001)
	harness.Shoal(t, h1, "network", "create", "--attachable", "idle")
	harness.Docker(t, h3, "run", "--name", "stopped", "--network", "idle", harness.Image, "exit", "0")
	before, err := s.Running(t, "old", s.Hosts()...)
	harness.Must(t, err)
	harness.Must(t, os.Remove(installed))
	harness.Must(t, os.Symlink(current, installed))
	for _, h := range []*lab.Host{h2, h1, h3} {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.StartDaemon(t, h)
		s.AwaitReady(t, h1, 3)
		if h == h2 {
			deploy("mixed", "back", 8002)
		}
		serves("old", "front", 8001)
		serves("mixed", "back", 8002)
		if rules := harness.OnHost(t, h, "iptables -S DOCKER-USER"); strings.Contains(rules, "shoal") {
			t.Errorf("rules of the release remain on %s:\n%s", h.Name, rules)
		}
	}
	if after, err := s.Running(t, "old", s.Hosts()...); !slices.Equal(before, after) {
		t.Errorf("containers changed from %v to %v: %v", before, after, err)
	}
	harness.Docker(t, h3, "start", "stopped")
	for _, addr := range s.TaskNamespace(t, h1, "old").Addrs(t, "") {
		if page, _ := s.TaskNamespace(t, h1, "mixed").Get(harness.At(addr, 8080)); page != "" {
			t.Errorf("a container of the release is not isolated at %s", addr)
		}
	}
	harness.Shoal(t, h1, "service", "update", "--force", "--update-order", "start-first", "--update-parallelism", "0", "old")
	serves("old", "front", 8001)
	harness.Shoal(t, h1, "node", "drain", "--wait", h2.Name)
	harness.WaitFor(t, "h2 to be empty", func() (string, bool) {
		out := harness.OnHost(t, h2, "docker ps -q")
		return out, out == ""
	})
	harness.Shoal(t, h1, "node", "update", "--availability", "active", h2.Name)
	serves("old", "front", 8001)
	if eth0 := s.TaskNamespace(t, h2, "old").Addrs(t, "eth0"); !strings.HasPrefix(eth0[0], "10.0.") {
		t.Errorf("after a drain eth0 has %v, want the overlay address", eth0)
	}
}
