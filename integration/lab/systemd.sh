# Usage: systemd.sh CGROUP DOCKERD_ARGS, as the first process of new PID and mount namespaces in a host.
# Boots systemd with only its journal and a Docker Engine. /etc, /usr and /var are already private.
cgroup=$1 engine=$2

rm -rf /run/shoal
if [ ! -e /run/system/installed ]; then
	rm -rf /etc/shoal /var/lib/shoal /etc/systemd/system/* /usr/lib/systemd/system/*.wants /usr/lib/systemd/system-generators \
		/usr/lib/systemd/system/docker.* /usr/lib/systemd/system/shoal.service /usr/local/lib/systemd /usr/local/bin/shoal /usr/sbin/policy-rc.d
	cat >/etc/systemd/system/docker.service <<-END
	[Unit]
	Wants=systemd-journald.service
	[Service]
	Type=notify
	ExecStart=/usr/bin/env dockerd $engine
	Delegate=yes
	KillMode=process
	END
	hostname >/etc/hostname
	printf '[Journal]\nReadKMsg=no\n' >/etc/systemd/journald.conf
	mkdir /etc/systemd/system/multi-user.target.wants
	ln -s ../docker.service /etc/systemd/system/multi-user.target.wants/
	touch /run/system/installed
fi

# systemd must see only its own cgroups, and must not change the kernel's global settings.
mounts=$(awk '$3 ~ /^cgroup/ && $2 ~ "^/sys/fs/cgroup" {print $2, $3, $4}' /proc/mounts | sort -u)
echo "$mounts" | while read -r dir _; do
	for part in "${cgroup%/*}" "$cgroup"; do
		mkdir -p "$dir/$part"
		if [ -e "$dir/cpuset.cpus" ]; then
			cat "$dir/cpuset.cpus" >"$dir/$part/cpuset.cpus"
			cat "$dir/cpuset.mems" >"$dir/$part/cpuset.mems"
		fi
	done
	echo $$ >"$dir/$cgroup/cgroup.procs"
done
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
touch /run/console
[ ! -e /dev/console ] || mount --bind /run/console /dev/console
exec unshare --cgroup sh -euc '
while mountpoint -q /sys; do umount -l /sys; done # runc also reads hidden cgroup mounts
mount -t sysfs none /sys
mount -t tmpfs -o mode=755 none /sys/fs/cgroup
echo "$1" | while read -r dir type options; do
	mkdir -p "$dir"
	mount -t "$type" -o "$options" none "$dir"
done
mount --make-rshared /
exec env -i container=lab /usr/lib/systemd/systemd --unit=multi-user.target' sh "$mounts"
