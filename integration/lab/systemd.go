package lab

import (
	"context"
	_ "embed"
	"fmt"
	"path/filepath"
)

//go:embed systemd.sh
var bootSystemd string

// privateVar also keeps dpkg from indexing all man pages of this machine, which can take minutes under load.
const privateVar = `mkdir -p /run/system/var /run/system/var.work
mount -t overlay -o lowerdir=/var,upperdir=/run/system/var,workdir=/run/system/var.work overlay /var
rm -f /var/lib/man-db/auto-update`

const privateData = privateVar + `
mount -t tmpfs -o mode=755 none /home`

// System is systemd inside a host. Changes to /etc, /usr, /var and /home last until the host is powered off; see [Host.KeepSystem].
type System struct {
	*Host
}

// BootSystemd starts systemd, which runs the installed engine as docker.service. The lab must have NoEngines set.
func (h *Host) BootSystemd(ctx context.Context) (System, error) {
	if err := h.changeSystem(ctx, privateData); err != nil {
		return System{}, err
	}
	engine := fmt.Sprintf("--data-root %s --exec-opt native.cgroupdriver=cgroupfs -H unix:///run/docker.sock -H unix://%s",
		filepath.Join(h.Dir, "docker"), h.DockerSocket())
	p, err := h.Start(ctx, "systemd", "unshare", "--pid", "--fork", "--mount-proc", "sh", "-euc", bootSystemd, "sh", labName(h.lab.num)+"/"+h.Name, engine)
	if err != nil {
		return System{}, err
	}
	return System{h}, h.await(ctx, p, h.DockerSocket())
}

// Shell runs a script as root in /home and returns its standard output and standard error.
// The script ends at the first command that fails, or after two minutes.
func (s System) Shell(ctx context.Context, script string) (string, error) {
	const enter = `exec nsenter --target "$(pgrep --exact --oldest systemd)" --mount --pid env -i -C /home HOME=/home \
		PATH=/usr/local/bin:/usr/sbin:/usr/bin timeout 120 bash -euo pipefail -c "$1" 2>&1`
	return s.Run(ctx, "sh", "-c", enter, "sh", script)
}
