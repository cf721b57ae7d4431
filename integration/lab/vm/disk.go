package vm

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"shoal/integration/lab/debian"
)

//go:embed disk.sh
var diskScript string

// smallInitramfs limits the initramfs to the drivers of this machine, because it is unpacked under emulation.
const smallInitramfs = `mkdir -p root/etc/initramfs-tools/conf.d root/usr/share/initramfs-tools/modules.d
echo MODULES=list >root/etc/initramfs-tools/conf.d/lab
printf '%s\n' virtio_pci virtio_blk virtio_console ext4 crc32c >root/usr/share/initramfs-tools/modules.d/lab
`

// stockSystem contains nothing from this repository, so that the cached disk outlives commits.
func stockSystem() debian.System {
	return debian.System{
		Name: "vm", Suite: "trixie", Prepare: smallInitramfs, Setup: diskScript,
		Packages: []string{
			"linux-image-amd64", "initramfs-tools", "zstd", "kmod", "udev", "dbus", "systemd", "systemd-sysv", "systemd-resolved",
			"linux-sysctl-defaults", // only recommended, but part of every ordinary installation
			"mount", "procps", "iproute2", "nftables", "iptables", "conntrack", "apparmor", "openssh-server",
			"docker.io", "docker-cli", "rsync", "restic", "xfsprogs", "e2fsprogs", "nfs-kernel-server",
		},
	}
}

// Like the lab's other hosts, the machine has no default route and no DNS server.
const networkFile = `[Match]
Name=en*

[Network]
Address=%[1]s/24
Address=%[2]s/64
Address=%[3]s/64
IPv6AcceptRA=no
`

// copyDisk runs in the machine's directory. debugfs writes to the disk without mounting it.
const copyDisk = `cd "$1"
cp --sparse=always --reflink=auto "$2/disk.img" disk.img
ssh-keygen -q -t ed25519 -N '' -f key
echo "guest $(cat "$2/host-key.pub")" >known_hosts
debugfs -w -f - disk.img <<END
write hostname /etc/hostname
write hosts /etc/hosts
write machine-id /etc/machine-id
write lab.network /etc/systemd/network/lab.network
write key.pub /root/.ssh/authorized_keys
END`

// createDisk gives the machine a copy of the stock disk with its own name, addresses and key.
func (m *Machine) createDisk(ctx context.Context) error {
	h := m.Host
	id := sha256.Sum256([]byte(h.Addr))
	if err := os.Mkdir(m.dir(), 0o700); err != nil {
		return err
	}
	for name, content := range map[string]string{
		"hostname":    h.Name + "\n",
		"hosts":       strings.Join([]string{"127.0.0.1 localhost", "::1 localhost", "127.0.1.1 " + h.Name, ""}, "\n"),
		"machine-id":  fmt.Sprintf("%x\n", id[:16]),
		"lab.network": fmt.Sprintf(networkFile, h.Addr, h.Addr6, m.linkLocalAddr()),
	} {
		if err := os.WriteFile(filepath.Join(m.dir(), name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	_, err := h.Run(ctx, "sh", "-euc", copyDisk, "sh", m.dir(), m.stock)
	return err
}
