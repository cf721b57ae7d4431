# Runs in a directory of unpacked packages, and replaces them with rootfs.tar,
# which contains BusyBox, $programs, $files and the libraries they load.
umask 022
for dir in bin sbin lib lib64; do # merged /usr
	mkdir -p usr/$dir .image/usr/$dir
	if [ -d $dir ] && [ ! -L $dir ]; then cp -al $dir/. usr/$dir; fi
	rm -rf $dir
	ln -s usr/$dir $dir
	ln -s usr/$dir .image/$dir
done
cp -a --parents usr/bin/busybox $programs $files .image

# Libraries are resolved and copied in a chroot, where absolute links stay inside the packages.
loader=$(echo usr/lib/*/ld-linux*.so.*)
for object in usr/bin/busybox $programs $(find .image -name '*.so'); do
	chroot . "/$loader" --list "/$object" >>libraries
done
for library in $(grep -o '/[^ ]*' libraries | sort -u); do
	mkdir -p ".image${library%/*}"
	chroot . /bin/busybox cp -L "$library" "/.image$library"
done
for program in $programs; do
	[ "${program%/*}" = usr/bin ] || ln -s "/$program" .image/usr/bin/
done
for applet in $(chroot . /bin/busybox --list); do
	[ -e ".image/usr/bin/$applet" ] || [ -L ".image/usr/bin/$applet" ] || ln -s busybox ".image/usr/bin/$applet"
done

mkdir -p .image/etc .image/run
mkdir -m 1777 .image/tmp .image/data
printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/tmp:/bin/sh\n' >.image/etc/passwd
printf 'root:x:0:\nnogroup:x:65534:\n' >.image/etc/group
rm -rf ./*
tar -C .image --sort=name --numeric-owner -cf rootfs.tar .
rm -rf .image
