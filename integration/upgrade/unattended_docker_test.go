//go:build docker

package upgrade

import (
	"path/filepath"
	"slices"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/tiertest"
)

// TestUnattendedWithAnOldWorker adds backups and failover to a volume on a worker of the
// level 2 release, which cannot enforce a lease, and then upgrades that worker.
func TestUnattendedWithAnOldWorker(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	u := newReleasedCluster(t, level2Release, 4, 3)
	manager, worker := u.Host(1), u.Host(4)
	u.cli(u.released, manager, "volume create --access single-writer data")
	u.cli(u.released, manager, "secret create password -", "correct horse")
	u.RunService(t, worker, "db", "--mount source=data,target=/data")
	u.cli(u.released, manager, "service update --no-resolve-image --constraint-rm node.hostname=="+worker.Name+" db")
	for _, h := range harness.Others(u.Hosts(), worker) {
		u.swapDaemon(h, u.current)
		u.AwaitReady(t, h, 4)
	}

	user := harness.User{Host: manager, Dir: t.TempDir()}
	commands := []string{
		"shoal volume update --standby-every 15s --failover-after 15s --failover-max-loss 5m data",
		"shoal volume repository create offsite --password-secret password --repo " + filepath.Join(user.Dir, "repository"),
	}
	for _, command := range commands {
		user.Expect(t, command, 1, "shoal cluster finalize")
	}
	u.cli(u.current, manager, "cluster finalize")
	for _, command := range commands {
		user.Expect(t, command, 0)
	}
	user.Expect(t, "shoal volume update --backup-to offsite --backup-schedule @daily --backup-keep 2 data", 0)
	harness.AwaitOutput(t, manager, "volume ls", "has not confirmed the lease")
	harness.AwaitOutput(t, manager, "volume verify data", "verified backup")
	user.Expect(t, "shoal node maintain --dry-run "+worker.Name+" -- true", 1, "upgrade shoal there")

	before := u.startTimes(u.Hosts())
	u.swapDaemon(worker, u.current)
	harness.AwaitOutput(t, manager, "volume ls", "automatic")
	if after := u.startTimes(u.Hosts()); !slices.Equal(before, after) {
		t.Errorf("containers changed from %v to %v", before, after)
	}
}
