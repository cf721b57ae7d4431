//go:build docker

package upgrade

import (
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// TestUpgradeKeepsAnonymousData starts a service on the release that leaves an image's VOLUME outside its mount.
func TestUpgradeKeepsAnonymousData(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	u := newReleasedCluster(t, level3Release, 1, 1)
	h := u.Host(1)
	user := harness.User{Host: h, Dir: t.TempDir()}
	harness.BuildVolumeImage(t, h)
	u.cli(u.released, h, "service create --no-resolve-image --name db --mount source=data,target=/db "+harness.VolumeImage)
	u.InRootOf(t, h, "db", "echo row >db/data/table")

	u.swapDaemon(h, u.current)
	u.AwaitReady(t, h, 1)
	user.Expect(t, "shoal cluster finalize", 0)
	user.Expect(t, "shoal service update --force db", 0)
	harness.Contains(t, u.InRootOf(t, h, "db", "stat -c %u:%g:%a db/data && cat db/data/table db/data/seed"), "999:998:750", "row", "seed")
	user.Expect(t, "shoal volume ls", 0, "db-1-db-data")
}
