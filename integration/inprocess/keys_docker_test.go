//go:build docker

package inprocess

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
)

// docker runs Docker's own command line against m.
func (m *machine) docker(stdin string, args ...string) string {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), "docker", append([]string{"-H", "unix://" + m.socket()}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("docker %s on %s: %v\n%s", strings.Join(args, " "), m.name, err, out)
	}
	return string(out)
}

func TestKeysWithDockersCommands(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 1)
	manager, other := c.machines[0], c.machines[1]
	root := manager.docker("", "swarm", "ca")
	if !strings.HasPrefix(root, "-----BEGIN CERTIFICATE-----") {
		t.Errorf("root is %q", root)
	}
	out := manager.docker("", "swarm", "ca", "--rotate")
	if next := manager.docker("", "swarm", "ca"); next == root || !strings.Contains(out, strings.TrimSpace(next)) {
		t.Errorf("after rotation:\n%s\nroot is now\n%s", out, next)
	}
	if out := manager.docker("", "swarm", "update", "--autolock"); !strings.Contains(out, "SHMKEY-1-") {
		t.Errorf("locked:\n%s", out)
	}
	other.awaitLockedKey(nil)
	before := other.dataKey()
	key := strings.TrimSpace(manager.docker("", "swarm", "unlock-key", "--rotate", "--quiet"))
	other.awaitLockedKey(before)
	other.stop()
	other.start()
	other.awaitState(swarm.LocalNodeStateLocked)
	if out := other.docker("", "info", "--format", "{{.Swarm.LocalNodeState}}"); strings.TrimSpace(out) != "locked" {
		t.Errorf("info says %s", out)
	}
	other.docker(key+"\n", "swarm", "unlock")
	other.awaitState(swarm.LocalNodeStateActive)
	manager.docker("", "swarm", "update", "--autolock=false")
}

func TestAClusterCanBeginLocked(t *testing.T) {
	t.Parallel()
	only := newCluster(t, 1).machines[0]
	only.docker("", "swarm", "init", "--autolock")
	key := strings.TrimSpace(only.docker("", "swarm", "unlock-key", "--quiet"))
	only.awaitLockedKey(nil)
	only.stop()
	only.start()
	only.awaitState(swarm.LocalNodeStateLocked)
	only.docker(key+"\n", "swarm", "unlock")
	only.awaitState(swarm.LocalNodeStateActive)
}
