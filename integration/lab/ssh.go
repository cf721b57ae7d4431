package lab

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"shoal/integration/lab/debian"
)

// SSHHome is root's home directory in a host that has SSH.
const SSHHome = "/run/home/root"

// freshSystem lets logins install what they like: /etc, /usr, /var and root's home are the host's own, and have no shoal.
const freshSystem = `[ -d /run/system/var ] || {
` + privateVar + `
}
rm -rf /etc/shoal /var/lib/shoal /usr/local/bin/shoal /usr/bin/shoal /etc/ssh/sshd_config.d /etc/ssh/ssh_config.d
mkdir -p ` + SSHHome + `/.ssh
sed -i 's|^root:.*|root:x:0:0:root:` + SSHHome + `:/bin/sh|' /etc/passwd
printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$(hostname)" >/etc/hosts
`

// installSSHD takes the bundle, a public key and a port. The user admin has sudo without a password.
const installSSHD = installBundle + `getent passwd sshd || useradd --system sshd
useradd --create-home --home-dir /run/home/admin --password '*' admin
usermod --password '*' root
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
mkdir -p /run/sshd
rm -f /etc/ssh/ssh_host_*
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
echo "$2" >/etc/ssh/authorized_keys
printf 'Port %s\nAuthorizedKeysFile /etc/ssh/authorized_keys\nPasswordAuthentication no\n' "$3" >/etc/ssh/sshd_config`

const configureSSH = `ssh-keygen -q -t ed25519 -N '' -f ` + SSHHome + `/.ssh/id_ed25519
printf '%s\nHost *\nStrictHostKeyChecking accept-new\nBatchMode yes\nIdentityAgent none\n' "$1" >` + SSHHome + `/.ssh/config`

// SSHClient prepares a host as a user's own computer, and returns root's public key. The
// hosts of the lab are known by name; config is added before those entries of ~/.ssh/config.
func (h *Host) SSHClient(ctx context.Context, config string) (publicKey string, _ error) {
	entries := []string{config}
	for _, other := range h.lab.hosts {
		entries = append(entries, fmt.Sprintf("Host %s\nHostName %s", other.Name, other.Addr))
	}
	if err := h.changeSystem(ctx, freshSystem+configureSSH, strings.Join(entries, "\n")); err != nil {
		return "", err
	}
	key, err := h.Run(ctx, "cat", SSHHome+"/.ssh/id_ed25519.pub")
	return strings.TrimSpace(key), err
}

// StartSSH runs Debian's sshd, where the owner of the key logs in as root or admin.
func (h *Host) StartSSH(ctx context.Context, publicKey string, port int) error {
	if err := h.installSSH(ctx, publicKey, port); err != nil {
		return err
	}
	if _, err := h.Start(ctx, "sshd", "/usr/sbin/sshd", "-D", "-e"); err != nil {
		return err
	}
	return h.awaitSSH(ctx, port)
}

// StartSSH is Host.StartSSH for logins that see systemd.
func (s System) StartSSH(ctx context.Context, publicKey string, port int) error {
	if err := s.installSSH(ctx, publicKey, port); err != nil {
		return err
	}
	return s.runSSH(ctx, port)
}

func (s System) runSSH(ctx context.Context, port int) error {
	if _, err := s.Shell(ctx, "systemd-run --unit lab-sshd /usr/sbin/sshd -D -e"); err != nil {
		return err
	}
	return s.awaitSSH(ctx, port)
}

func (h *Host) installSSH(ctx context.Context, publicKey string, port int) error {
	dir, err := debian.Bundle{Name: "sshd", Packages: []string{"openssh-server", "sudo"}, Dependencies: debian.MissingDependencies}.Unpack(ctx)
	if err != nil {
		return err
	}
	return h.changeSystem(ctx, freshSystem+installSSHD, dir, publicKey, strconv.Itoa(port))
}

func (h *Host) awaitSSH(ctx context.Context, port int) error {
	return poll(ctx, func() (string, bool, error) {
		out, err := h.Run(ctx, "ss", "--no-header", "--listening", "--tcp", fmt.Sprint("sport = :", port))
		return "sshd does not listen", out != "", err
	})
}
