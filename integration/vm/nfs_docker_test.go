//go:build docker

package vm

import (
	"testing"

	"shoal/integration/harness"
)

// export creates /srv/NAME on the guest, exports it to the guest itself, and creates a class and a claim with that name.
func (c *cluster) export(t *testing.T, name, options string) {
	t.Helper()
	c.shell(t, `mkdir -m 777 /srv/%[1]s
		echo '/srv/%[1]s %[2]s(rw,no_subtree_check,%[3]s)' >>/etc/exports
		systemctl reload nfs-server`, name, c.guest.Addr, options)
	// Without the constraint, the manager may ask the peer to activate a volume, and the peer cannot mount it.
	c.shoal(t, "volume class create --driver nfs --server %s --path /srv/%s --opt nfsvers=4.1 --constraint node.hostname==%s %[2]s",
		c.guest.Addr, name, c.guest.Name)
	c.shoal(t, "volume create --class %s %[1]s", name)
}

// startWriter runs a service that appends a line to /data/starts and keeps the file open. It has the name of its claim.
func (c *cluster) startWriter(t *testing.T, name, mountOptions string) {
	t.Helper()
	c.create(t, name, "--mount source="+name+",target=/data"+mountOptions+" "+redisImage, "sh", "-c",
		"exec >>/data/starts; echo started; sync /data/starts; exec sleep 1d")
	c.awaitFile(t, name, "/data/starts", "started")
}

func (c *cluster) awaitFile(t *testing.T, service, path, want string) {
	t.Helper()
	await(t, path+" of "+service, func() error { return contains(want)(exec(t, c.guest, service, "cat", path)) })
}

func nfsClass(t *testing.T, c *cluster) {
	c.export(t, "nas", "no_root_squash")
	c.startWriter(t, "nas", "")
	harness.Must(t, contains(" /data nfs4 ")(exec(t, c.guest, "nas", "cat", "/proc/mounts")))
	harness.Contains(t, c.shell(t, "find /srv/nas -name starts -exec cat {} +"), "started")

	c.shoal(t, "volume snapshot create nas first")
	_, err := exec(t, c.guest, "nas", "sh", "-c", "echo changed >/data/starts")
	harness.Must(t, err)
	c.shoal(t, "volume snapshot restore nas first")
	c.awaitFile(t, "nas", "/data/starts", "started\nstarted")
}

// nfsRootSquash checks both fixes that `shoal why` suggests for the default of /etc/exports.
func nfsRootSquash(t *testing.T, c *cluster) {
	c.export(t, "squashed", "root_squash")
	t.Run("why", func(t *testing.T) {
		c.create(t, "rejected", "--mount source=squashed,target=/data "+redisImage+" sleep 1d")
		harness.Contains(t, c.awaitShoal(t, "why rejected", "operation not permitted"), "no_root_squash", "volume-nocopy")
	})
	t.Run("nocopy", func(t *testing.T) { c.startWriter(t, "squashed", ",volume-nocopy") })
	t.Run("no_root_squash", func(t *testing.T) {
		c.shell(t, "sed -i s/,root_squash/,no_root_squash/ /etc/exports; systemctl reload nfs-server")
		c.shoal(t, "volume create --class squashed unsquashed")
		c.startWriter(t, "unsquashed", "")
	})
}
