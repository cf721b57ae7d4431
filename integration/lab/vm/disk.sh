# Turns the installation in ./root into disk.img, vmlinuz and initrd.img.
enable() { chroot root systemctl --quiet enable "$@"; }
mask() { chroot root systemctl --quiet mask "$@"; }

echo '/dev/vda / ext4 errors=remount-ro 0 1' >root/etc/fstab
mkdir -p root/root/.ssh root/etc/systemd/resolved.conf.d root/etc/systemd/journald.conf.d root/etc/systemd/system-generators
echo 'UsePAM no' >root/etc/ssh/sshd_config.d/lab.conf
cp root/etc/ssh/ssh_host_ed25519_key.pub host-key.pub

# Nothing may look for a server outside the lab.
: >root/etc/apt/sources.list
rm -f root/etc/apt/sources.list.d/*
mask apt-daily.timer apt-daily-upgrade.timer
printf '[Resolve]\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n' >root/etc/systemd/resolved.conf.d/lab.conf
ln -sf ../run/systemd/resolve/stub-resolv.conf root/etc/resolv.conf
enable systemd-networkd systemd-resolved

# The journal also goes to a file outside the machine, where it survives a hang and a power cut.
printf '[Journal]\nForwardToConsole=yes\nTTYPath=/dev/hvc0\n' >root/etc/systemd/journald.conf.d/lab.conf

# Compiling Debian's hundred AppArmor profiles takes minutes under emulation. Docker loads docker-default itself.
find root/etc/apparmor.d -maxdepth 1 -type f ! -name runc -delete
mask getty.target ldconfig.service e2scrub_reap.service e2scrub_all.timer fstrim.timer dpkg-db-backup.timer
for generator in getty gpt-auto hibernate-resume ssh sysv tpm2; do
	ln -s /dev/null "root/etc/systemd/system-generators/systemd-$generator-generator"
done

mv root/boot/vmlinuz-* vmlinuz
mv root/boot/initrd.img-* initrd.img
rm -f root/etc/hostname root/etc/hosts root/etc/machine-id # each machine gets its own
mke2fs -q -t ext4 -E lazy_itable_init=0,lazy_journal_init=0 -d root disk.img 8G
rm -rf root
