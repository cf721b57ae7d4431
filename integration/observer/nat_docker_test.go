//go:build docker

package observer

import (
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestObserverAcrossNAT runs all tasks behind masquerading routers. The manager is behind 1:1 NAT.
func TestObserverAcrossNAT(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	var hosts []lab.HostConfig
	for _, nat := range []lab.NAT{lab.OneToOne, "", lab.Masquerade, lab.RandomPorts} {
		hosts = append(hosts, lab.HostConfig{Engine: "newest", NAT: nat, NoAddressFlags: true})
	}
	config := lab.Config{Hosts: len(hosts), PerHost: hosts, Shoal: harness.ShoalBin(t), DefaultEncryption: true}
	s := newSiteOn(t, harness.NewSiteOf(t, config).Form(t, 1))
	s.managers = s.Hosts()[:1]
	s.proxies = []*lab.Host{s.Host(2), s.Host(1)} // the first must reach its own address
	for _, h := range s.proxies {
		harness.Shoal(t, s.Host(1), "node", "update", "--availability", "pause", h.Name)
	}
	seed := harness.Setting(t, "OBSERVER_SEED", shortSeed)
	runSeed(t, newStack(t, s, seed, firstDatabasePort), seed, planSeed(t, seed))
}
