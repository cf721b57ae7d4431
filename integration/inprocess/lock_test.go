package inprocess

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/integration/harness"
)

// lockedKey is how long one data key is on disk where managers are locked: header,
// nonce, key and tag. An open one has 32 bytes; while it is replaced there are two.
const lockedKey = len("shoal-lock/1\n") + 12 + 32 + 16

// awaitLockedKey waits until the machine has another data key than old, sealed.
func (m *machine) awaitLockedKey(old []byte) {
	m.t.Helper()
	harness.WaitFor(m.t, "a data key that is sealed, and another one", func() (string, bool) {
		key := m.dataKey()
		return fmt.Sprintf("%d bytes, the same: %v", len(key), bytes.Equal(key, old)), len(key) == lockedKey && !bytes.Equal(key, old)
	})
}

// lock has the managers locked, with another key if rotate is set, and returns
// the key once all of them have it.
func (c *cluster) lock(via *machine, lock, rotate bool) string {
	t := c.t
	t.Helper()
	before := map[*machine][]byte{}
	for _, m := range c.machines {
		before[m] = m.dataKey()
	}
	s, err := via.api.SwarmInspect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.Spec.EncryptionConfig.AutoLockManagers = lock
	if err := via.api.SwarmUpdate(t.Context(), s.Version, s.Spec, swarm.UpdateFlags{RotateManagerUnlockKey: rotate}); err != nil {
		t.Fatal(err)
	}
	harness.WaitFor(t, "the data keys to be replaced and sealed anew", func() (string, bool) {
		for _, m := range c.machines {
			key := m.dataKey() // read once, because a rotation can begin at any moment
			if size := len(key); size != 32 && size != lockedKey {
				return fmt.Sprint(m.name, " is replacing its data key"), false
			}
			role := swarm.NodeRoleWorker
			if info, err := m.api.Info(t.Context()); err == nil && info.Swarm.ControlAvailable {
				role = swarm.NodeRoleManager
			}
			if same := bytes.Equal(key, before[m]); same == (role == swarm.NodeRoleManager) {
				return fmt.Sprint(m.name, ", a ", role, ", changed: ", !same), false
			}
		}
		return "", true
	})
	key, err := via.api.SwarmGetUnlockKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return key.UnlockKey
}

func (m *machine) state() swarm.LocalNodeState {
	m.t.Helper()
	info, err := m.api.Info(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	return info.Swarm.LocalNodeState
}

func (m *machine) awaitState(want swarm.LocalNodeState) {
	m.t.Helper()
	harness.WaitFor(m.t, fmt.Sprintf("%s to be %s", m.name, want), func() (string, bool) {
		got := m.state()
		return string(got), got == want
	})
}

func TestALockedManagerNeedsItsKeyAfterARestart(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 1)
	manager, other, worker := c.machines[0], c.machines[1], c.machines[3]
	harness.Create(t, manager.api, harness.Spec("web", 3))
	tasks, containers := c.converged(manager, "web", 3), c.containers("web")
	first := manager.dataKey()
	old := c.lock(manager, true, false)
	key := c.lock(manager, true, true)
	if old == key || !strings.HasPrefix(key, "SHMKEY-1-") {
		t.Fatalf("keys %q, %q", old, key)
	}
	for _, m := range []*machine{other, worker} {
		m.stop()
		m.start()
	}
	worker.awaitState(swarm.LocalNodeStateActive)
	other.awaitState(swarm.LocalNodeStateLocked)
	for what, try := range map[string]func() error{
		"needs to be unlocked": func() error { _, err := other.api.NodeList(t.Context(), swarm.NodeListOptions{}); return err },
		"encrypted and locked": func() error { return other.api.SwarmLeave(t.Context(), false) },
		"invalid key provided": func() error { return other.api.SwarmUnlock(t.Context(), swarm.UnlockRequest{UnlockKey: old}) },
		"not locked":           func() error { return worker.api.SwarmUnlock(t.Context(), swarm.UnlockRequest{UnlockKey: key}) },
	} {
		if err := try(); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("err %v, want %q", err, what)
		}
	}
	if ping, err := other.api.Ping(t.Context()); err != nil || ping.SwarmStatus == nil || ping.SwarmStatus.NodeState != swarm.LocalNodeStateLocked {
		t.Errorf("ping says %+v, err %v", ping.SwarmStatus, err)
	}
	other.follow("Unlock a manager", key+"\n")
	c.awaitNodes(manager, 3, 1)

	// From a file, without anybody's help.
	other.stop()
	other.unlockKeyFile = filepath.Join(other.dir, "unlock.key")
	if err := os.WriteFile(other.unlockKeyFile, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	other.start()
	other.awaitState(swarm.LocalNodeStateActive)

	c.lock(manager, false, false)
	if now := manager.dataKey(); len(now) != 32 || bytes.Equal(now, first) {
		t.Errorf("the manager still has its first data key, or %d bytes", len(now))
	}
	other.unlockKeyFile = ""
	other.stop()
	other.start()
	other.awaitState(swarm.LocalNodeStateActive)
	c.awaitNodes(manager, 3, 1)
	if diff := cmp.Diff(harness.TaskIDs(tasks), harness.TaskIDs(c.converged(manager, "web", 3))); diff != "" {
		t.Errorf("tasks (-before +after):\n%s", diff)
	}
	if diff := cmp.Diff(containers, c.containers("web")); diff != "" {
		t.Errorf("containers (-before +after):\n%s", diff)
	}
}
