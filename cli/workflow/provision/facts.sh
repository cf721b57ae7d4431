# Prints facts about this host as KEY=VALUE for plan.ParseFacts, and changes nothing. $user is the SSH user.
set +e
has() { command -v "$1" >/dev/null 2>&1; }
checksum() { sha256sum 2>/dev/null <"$1" | cut -d ' ' -f 1; }

echo "kernel=$(uname -s)"
echo "machine=$(uname -m)"
echo "hostname=$(uname -n)"
# Clones share a machine ID, and system containers a boot ID.
echo "identity=$(cat /proc/sys/kernel/random/boot_id || uname -n) $(readlink /proc/self/ns/net)"
[ -r /etc/os-release ] && (. /etc/os-release && echo "distribution=${ID-} ${ID_LIKE-}")
[ -d /run/systemd/system ] && echo systemd
echo "groups=$(id -Gn "$user")"
for program in dockerd rsync restic dnf; do
	has $program && echo "program=$program"
done

links=$(ip -o address show up scope global 2>/dev/null |
	awk '$2 !~ /^(docker|br-|veth|shoal|virbr|lxcbr|cni|podman)/ && !/ (temporary|deprecated|tentative) / {print $2, $4}')
echo "$links" | while read -r _ address; do
	case $address in
	*/*) echo "address=$address" ;;
	*:*) echo "address=$address/128" ;;
	*) echo "address=$address/32" ;;
	esac
done

# Like the daemon, ignore shoal's own routes and default routes, also those that a VPN splits into halves.
ip -4 -o route show table all 2>/dev/null | awk '!/ dev shoal/ && $1 != "broadcast" && !/^blackhole .* proto ([0-9]|kernel)/ {
	to = $1 ~ /^[0-9]/ ? $1 : $2
	if (to ~ /^[0-9]/ && to !~ /\/[0-7]$/) print "network=" to (to ~ /\// ? "" : "/32")
}' | head -n 4096
case $(command -v docker) in /snap/*) echo snap ;; esac

# A request would start a stopped engine through docker.socket. Root's own context may lead elsewhere.
engine=
if [ ! -d /run/systemd/system ] || ! systemctl --quiet is-active docker.socket || systemctl --quiet is-active docker.service; then
	engine=$(timeout 60 docker --host unix:///var/run/docker.sock info --format '{{.ServerVersion}} {{.Swarm.LocalNodeState}}' 2>/dev/null)
fi
case $engine in
[0-9]*\ inactive) echo "engine=${engine% *}" ;;
[0-9]*) printf 'engine=%s\nswarm\n' "${engine% *}" ;;
*) [ -e /var/lib/docker/swarm/docker-state.json ] && echo swarm ;;
esac

if has ufw && ufw status 2>/dev/null | grep -q '^Status: active'; then
	echo firewall=ufw
	grep -qi '^IPV6=.\?yes' /etc/default/ufw || echo no-ipv6
elif has firewall-cmd && firewall-cmd --state >/dev/null 2>&1; then
	echo firewall=firewalld
	echo "$links" | cut -d ' ' -f 1 | sort -u | while read -r link; do
		zone=$(firewall-cmd --get-zone-of-interface="$link" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
		echo "zone=$zone"
	done
fi

# The unit's binary counts, even if another comes first in the PATH.
shoal=$(systemctl show --property ExecStart --value shoal.service 2>/dev/null | sed -n 's/^{ path=\(.*\/shoal\) ; argv.*/\1/p')
[ -x "$shoal" ] || shoal=$(command -v shoal)
if [ -n "$shoal" ]; then
	shoal=$(readlink -f "$shoal")
	echo "shoal=$shoal"
	echo "version=$("$shoal" --version 2>/dev/null | sed -n 's/^shoal version //p')"
	echo "sha256=$(checksum "$shoal")"
	dpkg-query --search "$shoal" >/dev/null 2>&1 && echo package=deb
	rpm --query --file "$shoal" >/dev/null 2>&1 && echo package=rpm
fi
pid=$(systemctl show --property MainPID --value shoal.service 2>/dev/null)
[ "${pid:-0}" != 0 ] && echo "running=$(checksum "/proc/$pid/exe")"
sed -n 's/^election-timeout:[^0-9]*\([0-9.a-z]*\).*/election-timeout=\1/p' /etc/shoal/daemon.yaml 2>/dev/null
[ -S /run/shoal/shoal.sock ] && echo socket
[ -e /var/lib/shoal/node.json ] && echo state
exit 0
