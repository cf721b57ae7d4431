//go:build docker

package network

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestExplicitAddressChanges moves the only manager and a worker, which were both given their IP addresses.
func TestExplicitAddressChanges(t *testing.T) {
	t.Parallel()
	plain := lab.HostConfig{NoAddressFlags: true}
	s := harness.NewSite(t, 2, plain, plain)
	manager, worker := s.Host(1), s.Host(2)
	for _, h := range s.Hosts() {
		harness.Must(t, h.StartDaemon(t.Context()))
	}
	harness.Must(t, s.InitCluster(t.Context(), manager, "--advertise-addr", manager.Addr))
	harness.Shoal(t, worker, "join", "--advertise-addr", worker.Addr, "--token", harness.Shoal(t, manager, "join-token", "-q", "worker"), manager.Addr)
	s.CreateService(t, "web", "--mode global --publish 8080:8080 --hostname {{.Node.Hostname}}")
	awaitMesh(t, s)
	onManager := harness.User{Host: manager, Dir: t.TempDir()}
	onWorker := harness.User{Host: worker, Dir: t.TempDir()}
	number := 40
	renumber := func(t *testing.T, h *lab.Host) (old string) {
		old = h.Addr
		number++
		harness.Must(t, h.Renumber(t.Context(), number))
		return old
	}

	t.Run("OnlyManager", func(t *testing.T) {
		harness.Must(t, manager.Daemon().Kill9())
		old := renumber(t, manager)
		harness.Must(t, manager.StartDaemon(t.Context()))
		onManager.Expect(t, "shoal status", 1, "no longer has the address "+old, "shoal node update --advertise-addr "+manager.Addr+" self")
		onManager.Expect(t, "shoal node update --advertise-addr "+old+" h1", 1, "not an address of this host")
		onManager.Expect(t, "shoal node update --advertise-addr "+manager.Addr+" h1", 0)
		awaitMesh(t, s)
	})
	t.Run("WorkerFromTheManager", func(t *testing.T) {
		onManager.Expect(t, "shoal node update --advertise-addr 127.0.0.1 h2", 1, "other nodes cannot connect to 127.0.0.1:2377")
		onManager.Expect(t, "shoal node update --advertise-addr 127.0.0.1 self", 1, "other nodes cannot connect to 127.0.0.1:2377")
		renumber(t, worker)
		onManager.Expect(t, "shoal node update --advertise-addr "+worker.Addr+" h2", 0)
		awaitMesh(t, s)
	})
	t.Run("NoWorkerGoesDown", func(t *testing.T) {
		tiertest.FullOnly(t)
		s.CreateService(t, "free", "--replicas 2")
		before := s.ContainerOf(t, worker, "free")
		renumber(t, manager)
		onManager.Expect(t, "shoal node update --advertise-addr "+manager.Addr+" self", 0)
		awaitMesh(t, s)
		s.Converged(t, manager, "free", 2)
		if after := s.ContainerOf(t, worker, "free"); after != before {
			t.Errorf("the worker runs container %s instead of %s", after, before)
		}
	})
	t.Run("LostListenAddress", func(t *testing.T) {
		tiertest.FullOnly(t)
		onManager.Expect(t, "shoal node update --listen-addr "+manager.Addr+" self", 0)
		harness.Must(t, manager.PowerOff())
		harness.Must(t, manager.PowerOn(t.Context()))
		renumber(t, manager)
		harness.Must(t, manager.StartEngine(t.Context()))
		harness.Must(t, manager.StartDaemon(t.Context()))
		harness.WaitFor(t, "the manager's own task", func() (string, bool) {
			host, _, err := harness.Ask(t.Context(), "http://"+harness.At(manager.Addr, 8080))
			return fmt.Sprint(host, err), host == manager.Name
		})
		onManager.Expect(t, "shoal node update --advertise-addr "+manager.Addr+" --listen-addr 0.0.0.0 self", 0)
		awaitMesh(t, s)
	})
	t.Run("DaemonFlagAfterAReboot", func(t *testing.T) {
		tiertest.FullOnly(t)
		harness.Must(t, manager.PowerOff())
		harness.Must(t, manager.PowerOn(t.Context()))
		renumber(t, manager)
		harness.Must(t, manager.StartEngine(t.Context()))
		harness.Must(t, manager.StartDaemon(t.Context(), "--advertise-addr", manager.Addr))
		awaitMesh(t, s)
	})
	t.Run("ForceNewCluster", func(t *testing.T) {
		tiertest.FullOnly(t)
		renumber(t, manager)
		onManager.Expect(t, "shoal init --force-new-cluster --advertise-addr "+manager.Addr, 0)
		awaitMesh(t, s)
	})
	t.Run("Restore", func(t *testing.T) {
		tiertest.FullOnly(t)
		renumber(t, manager)
		onManager.Expect(t, "shoal backup --show-key >key && shoal backup b && shoal restore --key-file key --advertise-addr "+manager.Addr+" b", 0)
		awaitMesh(t, s)
	})
	t.Run("WorkerThatCannotBeCalled", func(t *testing.T) {
		tiertest.FullOnly(t)
		harness.OnHost(t, worker, `nft "add table inet closed; add chain inet closed in { type filter hook input priority -10; }; `+
			`add rule inet closed in tcp dport %s drop"`, lab.ClusterPort)
		renumber(t, manager)
		onManager.Expect(t, "shoal node update --advertise-addr "+manager.Addr+" self", 0)
		onWorker.Expect(t, "shoal node update --manager-addr "+manager.Addr+":2399 self", 1, "no manager of this cluster responds")
		onWorker.Expect(t, "shoal node update --manager-addr "+manager.Addr+" self", 0)
		awaitMesh(t, s)
	})
}

// awaitMesh waits until the cluster has each host at its address, and each published port leads to the tasks of both.
func awaitMesh(t *testing.T, s *harness.Site) {
	t.Helper()
	for _, h := range s.Hosts() {
		harness.WaitFor(t, h.Name+" to be ready at "+h.Addr, func() (string, bool) {
			n, _, err := s.API[s.Host(1)].NodeInspectWithRaw(t.Context(), h.Name)
			asManager := n.ManagerStatus == nil || strings.HasPrefix(n.ManagerStatus.Addr, h.Addr+":")
			return fmt.Sprint(n.Status, n.ManagerStatus, err), n.Status.State == swarm.NodeStateReady && n.Status.Addr == h.Addr && asManager
		})
	}
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "both tasks to respond through "+h.Name, func() (string, bool) {
			seen := map[string]bool{}
			for range 20 {
				host, _, err := harness.Ask(t.Context(), "http://"+harness.At(h.Addr, 8080))
				if err != nil {
					return err.Error(), false
				}
				seen[host] = true
			}
			return fmt.Sprint(seen), len(seen) == 2
		})
	}
}
