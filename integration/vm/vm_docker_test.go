//go:build docker

package vm

import (
	"testing"

	"shoal/internal/test/tiertest"
)

// TestStockHost runs its scenarios in order on one machine, because a boot is slow.
// Each removes its services, and can be run alone.
func TestStockHost(t *testing.T) {
	tiertest.FullOnly(t)
	c := newCluster(t)
	for _, scenario := range []struct {
		name string
		run  func(*testing.T, *cluster)
	}{
		{"stack", stack},
		{"limits", limits},
		{"out of memory", outOfMemory},
		{"greedy build", greedyBuild},
		{"autoscaling", autoscaling},
		{"networkd", networkd},
		{"encryption", encryption},
		{"encrypt all", encryptAll},
		{"tunnel tests", tunnelTests},
		{"stop the engine", stopEngine},
		{"NFS", nfsClass},
		{"NFS with root_squash", nfsRootSquash},
		{"daemon killed during a snapshot", daemonKilledDuringSnapshot},
		{"engine hangs during a snapshot", engineHangsDuringSnapshot},
		{"reboot", reboot},
		{"power cut", powerCut},
		{"leave", leave}, // ends the cluster
	} {
		if !t.Run(scenario.name, func(t *testing.T) { scenario.run(t, c) }) {
			c.shell(t, "true") // ends the test if the machine no longer responds
		}
	}
}
