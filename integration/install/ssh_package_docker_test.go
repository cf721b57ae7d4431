//go:build docker

package install

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// TestUpgradePackageOverSSH upgrades a node that was installed from a package, and set up by hand.
func TestUpgradePackageOverSSH(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := rent(t, []server{{}}, noSSHConfig)
	node := r.hosts[0]
	node.succeeds("dpkg --install " + packages(t, harness.ShoalBin(t)) + "/old/*.deb && shoal init --advertise-addr " + r.Host(1).Addr)
	next := nextBinary(t, r.dir)
	dist := packages(t, next) + "/new"

	const upgrade = "shoal -H ssh://root@h1 cluster upgrade --binary "
	r.laptop.fails(upgrade+dist, "h1: has no SSH destination", "shoal cluster upgrade root@h1")
	r.laptop.fails(upgrade+next+" root@h1", "only a package can replace", "Nothing was changed")
	node.succeeds(`systemd-run --unit upgrades python3 -c 'import fcntl, signal; f = open("/var/lib/dpkg/lock-frontend", "w"); fcntl.lockf(f, fcntl.LOCK_EX); signal.pause()'`)
	node.eventually("! dpkg --remove no-such-package")
	const releaseLock = ` | while read -r line; do echo "$line"; case $line in *"waiting for another package manager") ssh -n h1 systemctl stop upgrades; esac; done`
	r.laptop.succeeds(upgrade+dist+" root@h1"+releaseLock, "All nodes are upgraded")
	r.laptop.succeeds(upgrade+dist, "All nodes are up to date")
	node.succeeds("dpkg-query --show shoal && "+runningBinaryEnd, "gabc123", "next")
	if files := node.succeeds("echo /usr/bin/shoal*"); strings.TrimSpace(files) != "/usr/bin/shoal" {
		t.Errorf("the upgrade has left %s", files)
	}
}
