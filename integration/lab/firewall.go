package lab

import (
	"context"
	"fmt"
	"strings"

	"shoal/integration/lab/debian"
	"shoal/internal/net/nodeaddr"
)

// Firewall names a host firewall from Debian's packages.
type Firewall string

// Both keep their default policies, which deny incoming and routed traffic.
const (
	UFW       Firewall = "ufw"
	Firewalld Firewall = "firewalld"
)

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

const useLegacyIptables = `for program in iptables iptables-save iptables-restore ip6tables ip6tables-save ip6tables-restore; do
	ln -sf /usr/sbin/xtables-legacy-multi /etc/alternatives/$program
done`

// installBundle copies the unpacked packages in $1 into the host.
const installBundle = `cp -a "$1/etc/." /etc
cp -a "$1/usr/." /usr
[ ! -d "$1/lib" ] || cp -a "$1/lib/." /usr/lib
`

const enableUFW = `cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw
for port in $2; do ufw allow "$port"; done
ufw --force enable`

// enableFirewalld starts firewalld on a system bus in the host's own /run.
// It first does what the packages' installation scripts would have done.
const enableFirewalld = `mount -t tmpfs none /var/log
mkdir -p /run/dbus
for user in messagebus polkitd; do getent passwd $user || useradd --system $user; done
ln -sf org.fedoraproject.FirewallD1.server.policy.choice /usr/share/polkit-1/actions/org.fedoraproject.FirewallD1.policy
setsid dbus-daemon --system --fork --nosyslog >/var/log/dbus 2>&1 </dev/null
setsid /usr/lib/polkit-1/polkitd >/var/log/polkitd 2>&1 </dev/null &
firewall-offline-cmd $(printf -- '--add-port=%s ' $2)
setsid firewalld --nofork >/var/log/firewalld.out 2>&1 </dev/null &
timeout 120 sh -c 'until firewall-cmd --state >/var/log/state 2>&1; do sleep 0.5; done' || { tail /var/log/* >&2; exit 1; }`

// EnableFirewall installs a firewall in the host, with only the cluster's ports
// open. Its command is available through Run until the host is powered off.
func (h *Host) EnableFirewall(ctx context.Context, firewall Firewall) error {
	var open []string
	for _, port := range nodeaddr.Defaults() {
		open = append(open, port.String())
	}
	return h.EnableFirewallWith(ctx, firewall, open...)
}

// EnableFirewallWith is EnableFirewall with other open ports, such as 22/tcp.
func (h *Host) EnableFirewallWith(ctx context.Context, firewall Firewall, open ...string) error {
	script, ok := map[Firewall]string{UFW: enableUFW, Firewalld: enableFirewalld}[firewall]
	if !ok {
		return fmt.Errorf("unknown firewall %q: use ufw or firewalld", firewall)
	}
	dir, err := debian.Bundle{Name: string(firewall), Packages: []string{string(firewall)}, Dependencies: debian.MissingDependencies}.Unpack(ctx)
	if err != nil {
		return err
	}
	return h.changeSystem(ctx, installBundle+script, dir, strings.Join(open, " "))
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
