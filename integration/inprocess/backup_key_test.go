package inprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/node/statedir"
)

// awaitBackupKey waits until the host's copy of the backup key is "plain", "locked" or "absent".
func (m *machine) awaitBackupKey(clusterID, want string) {
	m.t.Helper()
	harness.WaitFor(m.t, "the backup key of "+m.name+" to be "+want, func() (string, bool) {
		got := "plain"
		_, isLocked, err := statedir.LoadDataKey(statedir.Dir(filepath.Join(m.dir, "state")).BackupKey(clusterID), nil)
		if isLocked {
			got = "locked"
		} else if err != nil {
			got = "absent"
		}
		return got, got == want
	})
}

func (m *machine) clusterID() string {
	m.t.Helper()
	cluster, err := m.api.SwarmInspect(m.t.Context())
	harness.Must(m.t, err)
	return cluster.ID
}

func TestALeaveOfTheLastManagerCanBeUndone(t *testing.T) {
	t.Parallel()
	m := form(t, 1, 0).machines[0]
	admin := m.admin(t)
	admin.must("secret create generated " + admin.save("value", "password"))
	admin.must("leave --force")
	files, err := filepath.Glob(filepath.Join(m.dir, "state", "backups", "*.backup"))
	if err != nil || len(files) == 0 {
		t.Fatalf("the backups are %q, %v", files, err)
	}
	m.follow("Restore an automatic backup", "", "/var/lib/shoal/backups/TIME.backup", files[len(files)-1])
	admin.must("secret ls", "generated")
}

func TestAManagerWithADamagedLogRestoresWithoutAKey(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	admin := m.admin(t)
	admin.must("secret create generated " + admin.save("value", "password"))
	file, _ := c.backup(m)
	m.awaitBackupKey(m.clusterID(), "plain")
	m.stop()
	harness.Must(t, os.RemoveAll(filepath.Join(m.dir, "state", "raft")))
	m.start()
	harness.WaitFor(t, "the manager to report its log", func() (string, bool) {
		return m.log(100), strings.Contains(c.logs(), "no other manager has a copy")
	})
	admin.must("restore " + file)
	admin.must("secret ls", "generated")
}

func TestAutolockCoversTheBackupKey(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	admin := m.admin(t)
	admin.must("secret create generated " + admin.save("value", "password"))
	file, _ := c.backup(m)
	admin.must("update --autolock=true")
	unlockKey := admin.save("unlock.key", admin.must("unlock-key -q"))
	m.awaitBackupKey(m.clusterID(), "locked")
	admin.must("leave --force")
	admin.refused("restore "+file, "backup key is locked")
	admin.must("restore --key-file " + unlockKey + " " + file)
	admin.must("secret ls", "generated")
}

func TestAFormerManagerOfALivingClusterLosesTheBackupKey(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	first, second, third := c.machines[0], c.machines[1], c.machines[2]
	id := first.clusterID()
	file, _ := c.backup(first)
	second.awaitBackupKey(id, "plain")
	first.admin(t).must("node demote " + second.id())
	second.awaitBackupKey(id, "absent")
	second.admin(t).must("leave")
	second.admin(t).refused("restore "+file, "this host has no key", "--key-file")

	third.awaitBackupKey(id, "plain")
	third.admin(t).must("leave --force")
	third.awaitBackupKey(id, "absent")
}
