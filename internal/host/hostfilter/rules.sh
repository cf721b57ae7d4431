# Prints the host's firewall rules for hostfilter.Parse. The slow programs are last, in case the caller stops waiting.
set +e
export LC_ALL=C LANGUAGE=C
exec 2>/dev/null
section() { printf '\n@@ %s\n' "$*"; }
saved() {
	program=$1
	shift
	for file; do
		[ -f "$file" ] && section "$program" "$file" && cat "$file"
	done
}

for program in iptables ip6tables; do
	section $program
	$program-save -t filter
done
section nft
nft list tables | while read -r _ family table; do
	case $table in
	shoal* | docker-* | firewalld) ;;
	*) nft --handle --stateless list table "$family" "$table" ;;
	esac
done
saved iptables /etc/iptables/rules.v4 /etc/iptables/iptables.rules /etc/sysconfig/iptables
saved ip6tables /etc/iptables/rules.v6 /etc/iptables/ip6tables.rules /etc/sysconfig/ip6tables
saved nft /etc/nftables.conf /etc/sysconfig/nftables.conf
section ufw
ufw status verbose
section firewalld
firewall-cmd --list-all
exit 0
