//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// inject gives the disks of a claim a fault of the loop driver, which finds them by the name that shoal has passed.
func (c cloud) inject(t testing.TB, claim, fault string) (end func()) {
	t.Helper()
	file := filepath.Join(c.DiskDir(), "fault-"+claim+"-"+fault)
	harness.Must(t, os.WriteFile(file, nil, 0o600))
	return func() { harness.Must(t, os.Remove(file)) }
}

// blockAttachment creates a service on h1, and returns once the driver holds the attachment of its disk.
func (c cloud) blockAttachment(t testing.TB, name string) (end func()) {
	t.Helper()
	end = c.inject(t, name, "block-h1")
	c.run(t, "shoal volume create --class cloud --size 320M "+name)
	c.mount(t, name, "--detach --constraint node.hostname==h1")
	harness.AwaitOutput(t, c.Host(1), "why "+name, "is attaching the disk of volume "+name+" to node h1")
	c.awaitDisk(t, c.diskOf(t, name), "blocked")
	return end
}

func (c cloud) refusedAttachment(t *testing.T, _ *harness.Site) {
	tiertest.FullOnly(t)
	c.inject(t, "refused", "refuse-h1")
	c.run(t, "shoal volume create --class cloud --size 320M refused")
	c.mount(t, "refused", "--detach --constraint node.hostname==h1")
	harness.AwaitOutput(t, c.Host(1), "why refused", "node h1 takes no more disks")
	c.run(t, "shoal service update --detach --constraint-rm node.hostname==h1 refused") // this alone replaces no task
	c.Converged(t, c.Host(1), "refused", 1)
	c.awaitDisk(t, c.diskOf(t, "refused"), "attached-h2")
	c.run(t, "shoal exec refused touch /data/file && shoal service rm refused")
}

func (c cloud) refusedResize(t *testing.T, _ *harness.Site) {
	tiertest.FullOnly(t)
	const size = "shoal exec quota sh -c 'echo $(($(stat -fc \"%b * %S\" /data) / 100000000))'"
	end := c.inject(t, "quota", "no-expand")
	c.run(t, "shoal volume create --class cloud --size 320M quota")
	c.mount(t, "quota")
	for _, command := range []string{"resize quota 2G", "update --size 3G quota"} {
		refusal := c.user.Expect(t, "shoal volume "+command+" 2>&1", 1, "the size exceeds the quota", "to withdraw it")
		c.run(t, regexp.MustCompile(`shoal volume resize [^']+`).FindString(refusal))
	}
	c.user.Expect(t, "shoal volume resize quota 640M 2>&1", 1, "the size exceeds the quota")
	end()
	if got := c.run(t, "shoal volume resize quota 640M >/dev/null && "+size); got != "6" {
		t.Errorf("when the resize returns, the file system has %s times 100 MB", got)
	}
	c.run(t, "shoal service rm quota")
}

func (c cloud) stuckAttachment(t *testing.T) {
	tiertest.FullOnly(t)
	end := c.blockAttachment(t, "stuck")
	c.run(t, "shoal volume create --class cloud --size 320M queued && shoal volume create --class cloud --size 320M unrelated")
	c.mount(t, "queued", "--detach --constraint node.hostname==h1")
	c.mount(t, "unrelated", "--constraint node.hostname==h2")
	// The list may begin with a disk of an earlier scenario, whose detachment waits too.
	harness.AwaitOutput(t, c.Host(1), "why queued", "also waits for ", "stuck (attaching)")
	if why := c.run(t, "shoal why stuck"); strings.Contains(why, "not responded") {
		t.Errorf("the other node has waited for the deadline of the stuck call:\n%s", why)
	}
	end()
	c.Converged(t, c.Host(1), "stuck", 1)
	c.Converged(t, c.Host(1), "queued", 1)
	c.run(t, "shoal service rm stuck queued unrelated")
}

// fuse updates the driver under a task that is not root, on each of two nodes.
func (c cloud) fuse(t *testing.T) {
	tiertest.FullOnly(t)
	for _, host := range []string{"h1", "h2"} {
		name := "bucket-" + host
		c.inject(t, name, "fuse")
		c.run(t, "shoal volume create --class cloud --size 320M --owner 1000:1000 "+name)
		c.mount(t, name, "--user 1000:1000 --constraint node.hostname=="+host)
		c.run(t, "shoal exec "+name+" sh -c 'echo before >/data/text; sync /data/text; grep /data /proc/mounts'", "fuse")
	}
	c.run(t, "shoal service update --quiet --force --wait-timeout 2m csi_loop")
	for _, name := range []string{"bucket-h1", "bucket-h2"} {
		c.run(t, "shoal exec "+name+" sh -ec 'echo after >>/data/text; cat /data/text'", "before\nafter")
	}
	c.run(t, "shoal service rm bucket-h1 bucket-h2")
}

func (c cloud) failedStaging(t *testing.T) {
	tiertest.FullOnly(t)
	c.run(t, "shoal service rm log_writer")
	c.inject(t, "unmountable", "no-stage")
	c.run(t, "shoal volume create --class cloud --size 320M unmountable")
	c.mount(t, "unmountable", "--detach")
	harness.AwaitOutput(t, c.Host(1), "why unmountable", "the mount has failed")
	c.awaitDisk(t, c.diskOf(t, "log_data"), "free")
	c.run(t, "shoal service rm unmountable")
	c.purge(t, "unmountable")
	c.run(t, "shoal stack rm --wait-timeout 2m csi")
}
