//go:build docker

package network

import (
	"testing"

	"shoal/integration/harness"
)

func deletedIngress(t *testing.T, s *harness.Site) {
	h := s.Host(2)
	before := s.ContainerOf(t, h, "web")
	harness.OnHost(t, h, "cd /sys/class/net && ip link del shoalt*")
	awaitWhole(t, s, "after the deletion of an ingress interface")
	if after := s.ContainerOf(t, h, "web"); after != before {
		t.Errorf("container %s was replaced by %s", before, after)
	}
}

func deletedBridge(t *testing.T, s *harness.Site) {
	h := s.Host(2)
	harness.OnHost(t, h, "cd /sys/class/net && ip link del shoalb*")
	out, _ := harness.ExitCode(t, s.Host(1), "doctor")
	harness.Contains(t, out, "bridge shoalb", "restart of Docker")
	engineRestart(t, s, h)
}
