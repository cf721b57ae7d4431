// Package vm tests shoal on a stock Debian host in a virtual machine, for what
// namespaces cannot show: systemd, cgroup v2, NFS, a reboot and a power cut.
// Run it with `make test-vm`; see docs/contributing/vm.md.
package vm
