# Installs $packages of $suite into ./root, from what download.sh left in .apt.
mkdir -p root/var/cache/apt/archives
mv .apt/archives/*.deb root/var/cache/apt/archives
# The namespaces end with this shell, and take the chroot's mounts and processes along.
setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child \
	mmdebstrap --mode=root --variant=apt --skip=check/empty --include="$packages" --dpkgopt=force-unsafe-io \
	--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
	"$suite" root .apt/sources.list
rm -rf .apt
