//go:build docker

package upgrade

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/api"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestOlderClusterIsReplacedTogether starts on a release from which no rolling upgrade leads here.
func TestOlderClusterIsReplacedTogether(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	u := newReleasedCluster(t, level4Release, 4, 3)
	manager := u.Host(1)
	u.createObjects()
	data := &statefulUpgrade{upgrade: u, via: manager, data: map[string]string{}}
	data.run("volume create notes")
	data.run("service create -q --no-resolve-image --update-monitor 100ms --name db --mount source=notes,target=/data " + harness.Image)
	data.write("db", "from the release")
	backup := filepath.Join(t.TempDir(), "backup")
	harness.Must(t, os.WriteFile(backup+".key", []byte(data.run("backup --show-key")), 0o600))
	data.run("backup " + backup)
	containers := u.startTimes(u.Hosts())

	for _, h := range []*lab.Host{u.Host(2), u.worker} {
		u.checkRefusal(h)
		u.checkLevel(manager, 4)
	}

	for _, h := range u.Hosts() {
		harness.Must(t, h.Daemon().Stop(t.Context()))
	}
	u.install(u.current)
	for _, h := range u.Hosts() {
		harness.StartDaemon(t, h)
		u.upgraded[h] = true
	}
	u.awaitHealthy(u.Hosts()...)
	u.checkLevel(manager, api.OldestLevel)
	u.checkObjects(manager)
	u.finalize()
	u.checkWrites(manager)
	u.checkOverlay()
	data.checkData()
	if after := u.startTimes(u.Hosts()); !slices.Equal(containers, after) {
		t.Errorf("containers changed from %v to %v", containers, after)
	}
	u.restoreBackup(backup)
}

// checkRefusal replaces only the daemon of h, and then goes back.
func (u *upgrade) checkRefusal(h *lab.Host) {
	t := u.t
	harness.Must(t, h.Daemon().Stop(t.Context()))
	// Opening raft.db commits an empty transaction, so the release's start below is what checks that file.
	const checksums = "cd %s; find node.json data.key certificates worker/assignments -type f | sort | xargs sha256sum"
	before := harness.OnHost(t, h, checksums, h.StateDir())
	u.install(u.current)
	harness.StartDaemon(t, h)
	harness.WaitFor(t, h.Name+" to refuse the older daemons", func() (string, bool) {
		log := h.Daemon().Log(2000)
		return log, strings.Contains(log, "upgrade every node to 1.2.0") && strings.Contains(log, "replace all daemons together")
	})
	if after := harness.OnHost(t, h, checksums, h.StateDir()); after != before {
		t.Errorf("the refusing daemon of %s changed its files from\n%s\nto\n%s", h.Name, before, after)
	}
	u.swapDaemon(h, u.released)
	u.awaitHealthy(h)
}

func (u *upgrade) checkLevel(via *lab.Host, want int) {
	u.t.Helper()
	var features api.Features
	u.request(via, http.MethodGet, "/shoal/v1/features", "", &features)
	if features.Level != want {
		u.t.Errorf("the feature level is %d, want %d", features.Level, want)
	}
}

// restoreBackup restores the release's backup on an empty node after all managers are lost.
func (u *upgrade) restoreBackup(file string) {
	harness.Docker(u.t, u.worker, "rm", "-f", "standalone", "unrelated")
	harness.Shoal(u.t, u.worker, "leave", "--force")
	for _, h := range u.managers {
		harness.Must(u.t, h.Daemon().Kill9())
	}
	harness.Shoal(u.t, u.worker, "restore", "--key-file", file+".key", file)
	maps.DeleteFunc(u.objects, func(path string, _ any) bool { return strings.HasPrefix(path, "/configs/write") })
	u.checkObjects(u.worker, "Status", "DesiredState", "JoinTokens") // the backup's nodes are down
	if token := harness.Shoal(u.t, u.worker, "join-token", "-q", "worker"); strings.Contains(fmt.Sprint(u.objects["/swarm"]), token) {
		u.t.Error("the restore on a new host has kept the join token")
	}
	u.checkSecret(u.worker)
	u.checkLevel(u.worker, api.OldestLevel)
}
