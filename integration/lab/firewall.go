package lab

import (
	"context"
	"fmt"

	"shoal/integration/lab/debian"
)

// Firewall names a host firewall from Debian's packages.
type Firewall string

// UFW is ufw with its default policies: deny incoming and routed traffic.
const UFW Firewall = "ufw"

// clusterPorts are the ports that the README asks operators to open.
const clusterPorts = "2377/tcp 7946/tcp 7946/udp 4789/udp 7947/udp"

// privateSystem gives a host its own writable /etc and /usr until it is powered
// off, so that the rest of the script cannot change this machine.
const privateSystem = `if [ ! -e /run/system/mounted ]; then
	for dir in etc usr; do
		mkdir -p /run/system/$dir /run/system/$dir.work
		mount -t overlay -o lowerdir=/$dir,upperdir=/run/system/$dir,workdir=/run/system/$dir.work overlay /$dir
	done
	mount --bind "$1/etc" /etc/docker
	touch /run/system/mounted
fi
shift
`

const useLegacyIptables = `for program in iptables ip6tables; do
	for suffix in "" -save -restore; do ln -sf /usr/sbin/xtables-legacy-multi /etc/alternatives/$program$suffix; done
done`

const enableUFW = `cp -a "$1/etc/." /etc
cp -a "$1/usr/." /usr
[ ! -d "$1/lib" ] || cp -a "$1/lib/." /usr/lib
cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw
for port in $2; do ufw allow "$port"; done
ufw --force enable`

// EnableFirewall installs a firewall in the host, with only the cluster's ports
// open. Its command is available through Run until the host is powered off.
func (h *Host) EnableFirewall(ctx context.Context, firewall Firewall) error {
	if firewall != UFW {
		return fmt.Errorf("unknown firewall %q: use ufw", firewall)
	}
	dir, err := debian.Bundle{Name: "ufw", Packages: []string{"ufw"}}.Unpack(ctx)
	if err != nil {
		return err
	}
	return h.changeSystem(ctx, enableUFW, dir, clusterPorts)
}

// bootFirewall applies the host's packet filter configuration.
func (h *Host) bootFirewall(ctx context.Context) error {
	if h.cfg.IptablesLegacy {
		if err := h.changeSystem(ctx, useLegacyIptables); err != nil {
			return err
		}
	}
	if h.cfg.Firewall == "" {
		return nil
	}
	return h.EnableFirewall(ctx, h.cfg.Firewall)
}

// changeSystem runs a shell script in the host that may write to /etc and /usr.
func (h *Host) changeSystem(ctx context.Context, script string, args ...string) error {
	_, err := h.Run(ctx, append([]string{"sh", "-euc", privateSystem + script, "sh", h.Dir}, args...)...)
	return err
}
