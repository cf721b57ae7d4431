//go:build docker

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestRecoveryDrill loses managers for good on hosts with real engines: first two
// of three, then the last one, too, with its disk. The worker's containers run on.
// SHOAL_ROUNDS says how often.
func TestRecoveryDrill(t *testing.T) {
	t.Parallel()
	for round := range harness.Setting(t, "SHOAL_ROUNDS", 1) {
		t.Run(fmt.Sprint("round ", round), recoveryDrill)
	}
}

func recoveryDrill(t *testing.T) {
	s := harness.FormSite(t, 4, 3)
	last, worker, fresh := s.Host(2), s.Host(4), s.Host(3)
	harness.Create(t, s.API[last], harness.Spec("web", 8, "/bin/sleep", "1000000"))
	s.Converged(t, last, "web", 8)
	kept, err := s.Running(t, "web", worker)
	harness.Must(t, err)

	harness.Must(t, s.Host(1).PowerOff())
	harness.Must(t, fresh.PowerOff())
	began := time.Now()
	t.Log(harness.Shoal(t, last, "recover"))
	harness.Create(t, s.API[last], harness.Spec("after-recovery", 1, "/bin/sleep", "1000000"))
	t.Logf("from the loss of two of three managers to the next write: %s", time.Since(began))
	awaitServed(t, s, last, worker)
	stillRun(t, s, worker, kept)

	dir := t.TempDir()
	file, keyFile := filepath.Join(dir, "cluster.backup"), filepath.Join(dir, "key")
	harness.Must(t, os.WriteFile(keyFile, []byte(harness.Shoal(t, last, "backup", "--show-key")), 0o600))
	t.Log(harness.Shoal(t, last, "backup", file))
	harness.Must(t, last.PowerOff())
	harness.Must(t, fresh.PowerOn(t.Context()))
	harness.Must(t, fresh.StartEngine(t.Context()))
	harness.StartDaemon(t, fresh)
	harness.Shoal(t, fresh, "leave", "--force") // what it knows of the old cluster goes
	began = time.Now()
	t.Log(harness.Shoal(t, fresh, "restore", "--key-file", keyFile, "--advertise-addr", fresh.Addr, file))
	awaitServed(t, s, fresh, worker)
	t.Logf("from a backup to a cluster whose worker is back: %s", time.Since(began))
	stillRun(t, s, worker, kept)
	if _, _, err := s.API[fresh].ServiceInspectWithRaw(t.Context(), "after-recovery", swarm.ServiceInspectOptions{}); err != nil {
		t.Error(err)
	}
}

// awaitServed waits until h is ready, seen from via.
func awaitServed(t *testing.T, s *harness.Site, via, h *lab.Host) {
	t.Helper()
	harness.WaitFor(t, h.Name+" to be ready", func() (string, bool) {
		n, _, err := s.API[via].NodeInspectWithRaw(t.Context(), h.Name)
		return harness.DescribeNode(n), err == nil && n.Status.State == swarm.NodeStateReady
	})
}

// stillRun checks that these containers of h run on.
func stillRun(t *testing.T, s *harness.Site, h *lab.Host, ids []string) {
	t.Helper()
	now, err := s.Running(t, "web", h)
	harness.Must(t, err)
	for _, id := range ids {
		if !slices.Contains(now, id) {
			t.Errorf("container %s of %s does not run any more", id, h.Name)
		}
	}
}
